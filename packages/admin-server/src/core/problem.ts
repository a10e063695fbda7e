import type { Status } from "@keelson/admin-client/calls";
import { type MachineFinding, NO_QUORUM, STORE_FULL } from "@keelson/fleet/internal";

const AFTER_MS = 15_000;
/** Time that a join, or a reboot with its drain, may take. */
const CHANGE_MS = 900_000;
const DAY_MS = 86_400_000;

/** What a machine knows about its place in the cluster. */
interface Membership {
  readonly etcd?: Status["etcd"];
  readonly isFull?: boolean;
  /** Why it cannot save its keys. */
  readonly diskProblem?: string;
  /** What the member reconciler waits for. */
  readonly waiting?: string;
  /** A clone, or a damaged token. */
  readonly identityProblem?: string;
  readonly isRebooting?: boolean;
}

const report = (type: string, message: string | undefined, more: Partial<MachineFinding> = {}): MachineFinding[] =>
  message === undefined ? [] : [{ type, severity: "problem", message, afterMs: AFTER_MS, ...more }];

/** Returns why a machine is not a complete part of the cluster, the causes first. */
export function assessMembership(membership: Membership): MachineFinding[] {
  const { diskProblem, isFull, identityProblem, isRebooting } = membership;
  return [
    ...report("NotReady", diskProblem),
    ...report("EtcdFull", isFull ? STORE_FULL : undefined, { afterMs: 0 }),
    ...assessEtcd(membership),
    ...report("NotReady", identityProblem),
    ...report("NotReady", isRebooting ? "it holds the reboot lock" : undefined, { graceMs: CHANGE_MS }),
  ];
}

function assessEtcd({ waiting, etcd }: Membership): MachineFinding[] {
  if (waiting !== undefined && waiting !== NO_QUORUM) return report("NotReady", waiting, { graceMs: CHANGE_MS });
  if (etcd === "down")
    return report("AgentDown", "its etcd member is down: see osctl logs etcd and osctl disks", { detail: "etcd" });
  if (etcd === "no leader" || waiting !== undefined) return report("NoQuorum", NO_QUORUM);
  return report("NotReady", etcd === "learner" ? "its etcd member is still copying the data" : undefined, {
    graceMs: CHANGE_MS,
  });
}

/** A machine renews its certificate daily, so one with less than three days left has failed to do so several times. */
export function assessCertificate(
  own: { readonly fromMs: number; readonly untilMs: number } | undefined,
  nowMs: number,
): MachineFinding[] {
  if (own === undefined || (nowMs >= own.fromMs && own.untilMs - nowMs >= 3 * DAY_MS)) return [];
  const state =
    nowMs < own.fromMs ? "is not valid yet" : nowMs < own.untilMs ? "expires within three days" : "has expired";
  return report(
    "MachineCertificate",
    `its certificate ${state}; check its clock, and that it can reach a server to renew the certificate`,
  );
}

/** Takes the share of etcd's quota that is in use. */
export function assessQuota(usedShare: number): MachineFinding[] {
  const message =
    "etcd has used more than 80 % of its quota: compact its history, delete keys, or raise ETCD_QUOTA_BACKEND_BYTES";
  return usedShare > 0.8 ? report("EtcdAlmostFull", message) : [];
}
