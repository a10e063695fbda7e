import type { BootRecord, BootStage } from "./bootlog.ts";
import type { Trial } from "./state.ts";

/** Reason for the failure of a trial. */
export interface FailureReason {
  /** Last stage that the last recorded attempt reached. `none` if there is no record: the kernel panicked or hung. */
  readonly stage: BootStage | "none";
  readonly attempts: number;
  /** Number of attempts without a record. */
  readonly silent: number;
  /** Detail from the last record, such as the failed checks. */
  readonly detail?: string;
  /** Human-readable summary. */
  readonly text: string;
}

const STAGE_TEXTS: Readonly<Record<BootStage | "none", string>> = {
  none: "no sign of life: the kernel panicked or hung before the initramfs started",
  initramfs: "stuck in the initramfs before the root was mounted",
  "root-mounted": "stuck in the initramfs after the root was mounted",
  "switch-root": "the new system was started, but its update agent never reported",
  userspace: "the update agent started, but the health gate did not finish",
  gate: "the health gate failed",
  good: "the version was healthy, and an operator rolled it back",
};

/**
 * Determines why a trial failed from the records of its attempts (oldest first). An attempt without a record never reached the
 * initramfs.
 */
export function explainFailure(trial: Trial, records: readonly BootRecord[]): FailureReason {
  const own = records.filter((record) => record.entry === trial.id).slice(-Math.max(trial.triesDone, 1));
  const last = own.at(-1);
  const attempts = Math.max(trial.triesDone, own.length);
  const silent = attempts - own.length;
  // An attempt without a record may have been the last one, but their order is unknown, so the last record decides.
  const stage = last?.stage ?? "none";
  const detail = last?.detail;
  const parts = [
    `${STAGE_TEXTS[stage]}${detail === undefined ? "" : ` (${detail})`}`,
    `${attempts} attempt${attempts === 1 ? "" : "s"}`,
    ...(silent > 0 && own.length > 0 ? [`${silent} of them without a sign of life`] : []),
  ];
  return { stage, attempts, silent, detail, text: parts.join("; ") };
}
