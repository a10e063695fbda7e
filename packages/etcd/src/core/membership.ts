import type { MemberId } from "@keelson/types";
import { EtcdError } from "./errors.ts";

/** A member of the cluster in the replicated state. */
export interface MemberInfo {
  readonly id: MemberId;
  /** Empty until the member has started for the first time and published it. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
}

/** A change of the membership, sent in the context of a Raft ConfChange. */
export type MemberChange =
  | { readonly type: "add"; readonly member: MemberInfo }
  | { readonly type: "promote"; readonly id: MemberId }
  | { readonly type: "remove"; readonly id: MemberId }
  | { readonly type: "update"; readonly id: MemberId; readonly peerUrls: readonly string[] };

/** The members of the cluster. Changed only by applying log entries. */
export class Membership {
  readonly #members = new Map<MemberId, MemberInfo>();
  readonly #removed = new Set<MemberId>();

  get size(): number {
    return this.#members.size;
  }

  get(id: MemberId): MemberInfo | undefined {
    return this.#members.get(id);
  }

  isRemoved(id: MemberId): boolean {
    return this.#removed.has(id);
  }

  /** Returns all members ordered by id, as upstream lists them. */
  list(): MemberInfo[] {
    return [...this.#members.values()].toSorted((a, b) => (a.id < b.id ? -1 : 1));
  }

  voters(): MemberInfo[] {
    return this.list().filter((m) => !m.isLearner);
  }

  /** Loads stored members and the ids of removed ones. */
  load(members: readonly MemberInfo[], removed: readonly MemberId[]): void {
    for (const m of members) this.#members.set(m.id, m);
    for (const id of removed) this.#removed.add(id);
  }

  /** Checks whether a change is possible. @throws EtcdError */
  check(change: MemberChange): void {
    if (change.type === "add") return this.#checkAdd(change.member);
    if (this.#removed.has(change.id)) throw new EtcdError("ERR_MEMBER_NOT_FOUND");
    const member = this.#members.get(change.id);
    if (member === undefined) throw new EtcdError("ERR_MEMBER_NOT_FOUND");
    if (change.type === "promote" && !member.isLearner) throw new EtcdError("ERR_MEMBER_NOT_LEARNER");
    if (change.type === "update") this.#checkUrls(change.peerUrls, change.id);
  }

  /** Applies a change that `check` has accepted. Returns the id of the changed member. */
  apply(change: MemberChange): MemberId {
    switch (change.type) {
      case "add":
        this.#members.set(change.member.id, change.member);
        return change.member.id;
      case "remove":
        this.#members.delete(change.id);
        this.#removed.add(change.id);
        return change.id;
      case "promote":
        this.#edit(change.id, { isLearner: false });
        return change.id;
      case "update":
        this.#edit(change.id, { peerUrls: change.peerUrls });
        return change.id;
    }
  }

  /** Sets the name and client URLs that a member has published. Returns false if it is not a member. */
  setAttributes(id: MemberId, name: string, clientUrls: readonly string[]): boolean {
    if (!this.#members.has(id)) return false;
    this.#edit(id, { name, clientUrls });
    return true;
  }

  #edit(id: MemberId, fields: Partial<MemberInfo>): void {
    const member = this.#members.get(id);
    if (member !== undefined) this.#members.set(id, { ...member, ...fields });
  }

  #checkAdd(member: MemberInfo): void {
    if (this.#removed.has(member.id)) throw new EtcdError("ERR_MEMBER_NOT_FOUND");
    if (this.#members.has(member.id)) throw new EtcdError("ERR_MEMBER_EXISTS");
    this.#checkUrls(member.peerUrls, undefined);
  }

  #checkUrls(urls: readonly string[], except: MemberId | undefined): void {
    for (const m of this.#members.values()) {
      if (m.id === except) continue;
      if (urls.some((u) => m.peerUrls.includes(u))) throw new EtcdError("ERR_PEER_URL_EXISTS");
    }
  }
}

/**
 * Returns why a change would endanger the quorum, or undefined (upstream: --strict-reconfig-check; server/etcdserver/server.go
 * mayAddMember, mayPromoteMember, mayRemoveMember). Members count as started once they have a name.
 *
 * A new member may enlarge the quorum from the moment it is added, before it can start. If the members that run are no quorum then, the cluster
 * has lost it for good.
 * @param isConnected whether the member that checks is connected with another voter, or is that voter
 */
export function reconfigRefusal(
  membership: Pick<Membership, "get" | "voters">,
  change: MemberChange,
  isConnected: (id: MemberId) => boolean,
): "ERR_MEMBER_NOT_ENOUGH_STARTED" | "ERR_UNHEALTHY" | undefined {
  const voters = membership.voters();
  const connected = voters.filter((m) => isConnected(m.id)).length;
  if (change.type === "add") {
    if (!change.member.isLearner && !canAddVoter(voters)) return "ERR_MEMBER_NOT_ENOUGH_STARTED";
    // The new member counts as unavailable. A cluster of one may grow, although the new quorum needs both.
    return voters.length > 1 && connected < quorum(voters.length + 1) ? "ERR_UNHEALTHY" : undefined;
  }
  if (change.type === "promote") {
    // The learner counts as started, since it has the leader's log. Upstream does not ask whether it still runs.
    if (started(voters) + 1 < quorum(voters.length + 1)) return "ERR_MEMBER_NOT_ENOUGH_STARTED";
    return connected + Number(isConnected(change.id)) < quorum(voters.length + 1) ? "ERR_UNHEALTHY" : undefined;
  }
  if (change.type === "update" || membership.get(change.id)?.isLearner !== false) return undefined;
  const left = voters.filter((m) => m.id !== change.id);
  if (left.length === 0 || started(left) < quorum(left.length)) return "ERR_MEMBER_NOT_ENOUGH_STARTED";
  // Removing a stopped member does not reduce the active quorum.
  return isConnected(change.id) && connected - 1 < quorum(left.length) ? "ERR_UNHEALTHY" : undefined;
}

function canAddVoter(voters: readonly MemberInfo[]): boolean {
  // A started cluster of one may always grow: the new member cannot start before it is added.
  return (voters.length === 1 && started(voters) === 1) || started(voters) >= quorum(voters.length + 1);
}

const quorum = (size: number): number => Math.floor(size / 2) + 1;
const started = (members: readonly MemberInfo[]): number => members.filter((m) => m.name !== "").length;
