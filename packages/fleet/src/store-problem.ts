import { formatErrorChain } from "@keelson/types";

/** Upstream's error while a machine cannot reach etcd. Scripts match it. */
export const NO_STORE = "fleet server unable to communicate with etcd";

export const STORE_FULL =
  "etcd is full and refuses writes (database space exceeded): compact its history with etcdctl compaction, delete keys, or raise ETCD_QUOTA_BACKEND_BYTES";

/** Answers of etcd that only mean that it has no quorum at the moment. */
const TRANSIENT = /leader|timed out|stopped|learner|lease not found/;

/** Returns why etcd has refused a request, or undefined if etcd was merely unreachable. */
export function explainRefusal(error: unknown): string | undefined {
  const answer = /etcdserver: ([^;]+)/.exec(formatErrorChain(error))?.[1];
  if (answer === undefined || TRANSIENT.test(answer)) return undefined;
  return answer.includes("database space exceeded") ? STORE_FULL : `etcd has refused the request: ${answer}`;
}
