import type { Status } from "@keelson/admin-client/calls";

export const NO_QUORUM =
  "it cannot reach a quorum of etcd: start the other servers or repair the network; if they are lost, see osctl cluster recover";

/** Returns the cause of a machine's trouble with etcd, from what the member reconciler waits for and the state of the machine's member. */
export function explainEtcdProblem(waiting: string | undefined, member: Status["etcd"]): string | undefined {
  if (waiting !== undefined && waiting !== NO_QUORUM) return waiting;
  if (member === "down") return "its etcd member is down: see osctl logs etcd and osctl disks";
  if (member === "no leader") return NO_QUORUM;
  return waiting ?? (member === "learner" ? "its etcd member is still copying the data" : undefined);
}
