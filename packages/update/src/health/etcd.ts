import type { ChannelTls, EtcdClient, EtcdClientOptions } from "@keelson/etcd-client";
import { probeTcp } from "@keelson/host/tcp";
import { formatErrorChain } from "@keelson/types";
import { UpdatePortError } from "../errors.ts";
import type { Check, Verdict } from "./gate.ts";

const CALL_MS = 4_000;
const PROBE_MS = 2_000;
const UNUSED_MS = 30_000;

/** An entry of the member list. */
export interface ListedMember {
  readonly id: string;
  /** Empty until the member has started. */
  readonly name: string;
  readonly clientUrls: readonly string[];
  /** URLs for the other members. Those for clients may lead to another member, such as etcd's default `http://localhost:2379`. */
  readonly peerUrls?: readonly string[];
  readonly isLearner: boolean;
}

/** Requests to the etcd member on this machine. Each has a timeout. */
export interface MemberProbe {
  /** Returns the id of the member. Needs no quorum. */
  ownId(signal: AbortSignal): Promise<string>;
  /** Returns this member's list of members. Needs no quorum. */
  members(signal: AbortSignal): Promise<readonly ListedMember[]>;
  /** Performs a linearizable read. */
  read(signal: AbortSignal): Promise<void>;
  /** Probes another member: `silent` when it accepts no connection, `no-network` when this machine has no route. */
  reach(member: ListedMember, signal: AbortSignal): Promise<"answers" | "silent" | "no-network">;
}

/**
 * Checks this machine's etcd member: it answers, is in the member list, has started, and serves a linearizable read.
 *
 * The read needs a quorum. If the other members that are up cannot form one with this member, the check passes: a rollback of this machine
 * would not bring them back. The check fails if this machine has no network, or if enough members are up and the read still fails.
 */
export function etcdCheck(probe: MemberProbe, findings: { isQuorumLost: boolean } = { isQuorumLost: false }): Check {
  return {
    name: "etcd",
    isRequired: true,
    look: async (signal) => {
      findings.isQuorumLost = false;
      const [id, members] = await Promise.all([probe.ownId(signal), probe.members(signal)]);
      const self = members.find((m) => m.id === id);
      if (self === undefined) return { outcome: "failed", detail: `member ${id} is not in the list of its cluster` };
      if (self.name === "") return { outcome: "failed", detail: `member ${id} has not started` };
      let why: string;
      try {
        await probe.read(signal);
        return { outcome: "passed", detail: "" };
      } catch (error) {
        why = formatErrorChain(error);
      }
      const others = members.filter((m) => m.id !== id && !m.isLearner);
      const reached = await Promise.all(others.map((m) => probe.reach(m, signal)));
      const verdict = checkQuorum(reached, self.isLearner, why);
      findings.isQuorumLost = verdict.outcome === "passed";
      return verdict;
    },
  };
}

/** Decides whether a failed read is this machine's fault. `reached` has the result of {@link MemberProbe.reach} for each other voter. */
export function checkQuorum(
  reached: readonly ("answers" | "silent" | "no-network")[],
  isLearner: boolean,
  why: string,
): Verdict {
  const voters = reached.length + (isLearner ? 0 : 1);
  const answering = reached.filter((r) => r === "answers").length + (isLearner ? 0 : 1);
  const quorum = Math.floor(voters / 2) + 1;
  if (answering >= quorum) {
    return { outcome: "failed", detail: `no read passes although ${answering} of ${voters} members answer: ${why}` };
  }
  if (reached.length > 0 && reached.every((r) => r === "no-network")) {
    return { outcome: "failed", detail: "this machine has no network to the other members" };
  }
  return {
    outcome: "passed",
    detail: `only ${answering} of ${voters} members are up; that is not this machine's fault`,
  };
}

/** Returns a {@link MemberProbe} for an endpoint. The client library is loaded at first use. */
export function etcdProbe(endpoint: string, tls?: ChannelTls): MemberProbe {
  const opened = open({ endpoints: [endpoint], ...(tls === undefined ? {} : { tls }) });
  const limits = (signal: AbortSignal) => ({ timeoutMs: CALL_MS, signal });
  const ask = async <T>(work: (client: EtcdClient) => Promise<T>): Promise<T> => {
    try {
      return await work(await opened());
    } catch (error) {
      // The member may listen elsewhere. The causes would only repeat the message in the words of gRPC.
      const reason = error instanceof Error ? error.message : String(error);
      throw new UpdatePortError(`no etcd member answers at ${endpoint} (health.etcd_endpoint): ${reason}`);
    }
  };
  return {
    ownId: async (signal) => {
      const { memberId } = await ask((client) => client.cluster.status(endpoint, limits(signal)));
      return memberId.toString(16);
    },
    members: async (signal) => {
      const list = await ask((client) => client.cluster.memberList({ ...limits(signal), linearizable: false }));
      return list.map(({ id, ...member }) => ({ ...member, id: id.toString(16) }));
    },
    read: async (signal) => {
      const { healthy, error } = await (await opened()).cluster.health(endpoint, limits(signal));
      if (!healthy) throw error ?? new Error("no answer");
    },
    reach: async ({ clientUrls, peerUrls = clientUrls }, signal) => {
      const answers = await Promise.all(peerUrls.map((url) => probeTcp(url, PROBE_MS, signal)));
      if (answers.includes("open")) return "answers";
      return answers.includes("no-network") ? "no-network" : "silent";
    },
  };
}

/** Shares one client between the checks of a health gate, and closes it when unused. */
function open(options: EtcdClientOptions) {
  let client: Promise<EtcdClient> | undefined;
  let timer: NodeJS.Timeout | undefined;
  const close = () => {
    // The checks have reported an invalid endpoint.
    client?.then((c) => c.close()).catch(() => {});
    client = undefined;
  };
  return () => {
    clearTimeout(timer);
    timer = setTimeout(close, UNUSED_MS).unref();
    client ??= import("@keelson/etcd-client").then((etcd) => new etcd.EtcdClient(options));
    return client;
  };
}
