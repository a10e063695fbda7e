import { formatErrorChain } from "@keelson/types";
import type { MachineFinding } from "./core/conditions.ts";

/** Upstream's error while a machine cannot reach etcd. Scripts match it. */
export const NO_STORE = "fleet server unable to communicate with etcd";

export const STORE_FULL =
  "etcd is full and refuses writes (database space exceeded): compact its history with etcdctl compaction, delete keys, or raise ETCD_QUOTA_BACKEND_BYTES";

export const NO_QUORUM =
  "it cannot reach a quorum of etcd: start the other servers or repair the network; if they are lost, see osctl cluster recover";

/** Answers of etcd that only mean that it has no quorum at the moment. */
const TRANSIENT = /leader|timed out|stopped|learner|lease not found/;

/** Returns why etcd has refused a request, or undefined if etcd was merely unreachable. */
export function explainRefusal(error: unknown): string | undefined {
  const answer = /etcdserver: ([^;]+)/.exec(formatErrorChain(error))?.[1];
  if (answer === undefined || TRANSIENT.test(answer)) return undefined;
  return answer.includes("database space exceeded") ? STORE_FULL : `etcd has refused the request: ${answer}`;
}

/** Returns the finding of a machine whose agent does not run (`standby`), or is not registered (`problem`). */
export function describeRegistration(standby: string | undefined, problem: string | undefined): MachineFinding[] {
  const finding = { type: "NotReady", severity: "problem" } as const;
  if (standby !== undefined) return [{ ...finding, message: standby }];
  if (problem === STORE_FULL) return [{ ...finding, type: "EtcdFull", message: problem }];
  if (problem === NO_STORE) return [{ ...finding, type: "NoQuorum", message: NO_QUORUM, afterMs: 15_000 }];
  return problem === undefined ? [] : [{ ...finding, message: problem, afterMs: 30_000 }];
}
