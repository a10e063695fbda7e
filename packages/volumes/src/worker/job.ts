import type { ReceiveStep } from "../core/access.ts";
import type { VolumeRef } from "../core/index.ts";
import type { WorkOrder } from "./work.ts";

export interface Receipt {
  readonly volume: VolumeRef;
  readonly step: ReceiveStep;
}

/** A line of a worker's input. The worker answers with lines of `TaskReport`. */
export interface Job extends WorkOrder {
  /** Set on the target of a move, where `assignment` belongs to the sender. */
  readonly receipt?: Receipt;
}

/** In the runtime directory. The step `copy` reports progress once it listens there. */
export const RSYNC_SOCKET = "rsync.sock";

/** Reports whether a stopped service waits for a job. */
export const isUrgent = ({ assignment }: Job): boolean =>
  ["finish-send", "check-unused", "install"].includes(assignment.task.type);
