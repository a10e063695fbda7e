import type { MemberId } from "@keelson/types";

/** A member as etcd lists it. Its name is empty until it has started. */
export interface Member {
  readonly id: MemberId;
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly isLearner: boolean;
}

/** How a machine's member began, as its disk has it. */
export interface MemberStart {
  /** `adopted`: it ran before the cluster had certificates. */
  readonly kind: "first" | "joined" | "adopted";
  /** `NAME=URL,…` of all members at that time. */
  readonly initialCluster: string;
  readonly hasVote: boolean;
}

/** A server, and the URL at which peers reach it. */
export interface Server {
  readonly name: string;
  readonly url: string | undefined;
}

/** What a server does next for its member. */
export type MemberStep =
  | { readonly do: "add" }
  | { readonly do: "remove" | "promote"; readonly id: MemberId }
  | { readonly do: "update"; readonly id: MemberId; readonly url: string }
  /** Notes another state on the disk. Without one, the machine begins again. */
  | { readonly do: "save"; readonly start: MemberStart | undefined }
  | { readonly do: "wait"; readonly reason: string };

/** What a server knows. */
export interface MemberFacts {
  readonly self: Server & { readonly url: string };
  readonly start: MemberStart | undefined;
  readonly members: readonly Member[];
  readonly servers: readonly Server[];
  /** False while other members have no certificates yet, and could not call an https URL. */
  readonly mayMove: boolean;
}

/**
 * Returns the next step that makes a server a member of etcd, or undefined if it is one. Everything follows from the list of members and the disk, so a crash
 * only repeats a step:
 *
 *     add as a learner → save the list, which starts etcd → promote → save the vote
 */
export function planMember(facts: MemberFacts): MemberStep | undefined {
  const { self, start, members } = facts;
  const own = memberOf(self, members);
  if (start === undefined) return join(facts, own);
  if (own === undefined) {
    // A learner is removed when its machine has another address before its first start.
    if (!start.hasVote) return { do: "save", start: undefined };
    return {
      do: "wait",
      reason: `its etcd member was removed; osctl cluster replace ${self.name} makes a new machine`,
    };
  }
  // etcd refuses a peer URL that another member still has, so members that have swapped addresses would wait for each other. A leading zero in the port
  // makes another URL for the same socket.
  const isTaken = members.some((one) => one !== own && one.peerUrls.includes(self.url));
  const url = isTaken ? self.url.replace(/:(\d+)$/, ":0$1") : self.url;
  if (facts.mayMove && own.peerUrls.join() !== url) return { do: "update", id: own.id, url };
  if (own.name === "") return { do: "wait", reason: "its etcd member is starting" };
  if (own.isLearner) return { do: "promote", id: own.id };
  return start.hasVote ? undefined : { do: "save", start: { ...start, hasVote: true } };
}

/** Returns the member of a server. */
export function memberOf({ name, url }: Server, members: readonly Member[]): Member | undefined {
  return (
    members.find((one) => one.name === name) ?? members.find((one) => one.name === "" && one.peerUrls.join() === url)
  );
}

function join({ self, members, servers }: MemberFacts, own: Member | undefined): MemberStep {
  if (own?.name === "") {
    const nameOf = (member: Member) => (member === own ? self.name : member.name || member.id.toString(16));
    const initialCluster = members.flatMap((one) => one.peerUrls.map((url) => `${nameOf(one)}=${url}`)).join(",");
    return { do: "save", start: { kind: "joined", initialCluster, hasVote: false } };
  }
  // A member with this name ran on the disk that this machine replaces.
  if (own !== undefined) return { do: "remove", id: own.id };
  const learner = members.find(({ isLearner }) => isLearner);
  if (learner === undefined) return { do: "add" };
  const owner = servers.find((server) => memberOf(server, members) === learner);
  return owner === undefined
    ? { do: "remove", id: learner.id }
    : { do: "wait", reason: `${owner.name} joins etcd first` };
}
