import type { PodState } from "./state.ts";

/** A pod as input of {@link planGc}. */
export interface GcPod {
  readonly uuid: string;
  readonly state: PodState;
  /** Time at which the pod entered its phase. */
  readonly sinceMs: number;
  /** Whether an existing unit starts this pod again. */
  readonly isKept: boolean;
}

/** An action and its reason. */
export type GcAction =
  | {
      readonly action: "mark";
      readonly uuid: string;
      readonly to: "exited-garbage" | "garbage";
      readonly reason: string;
    }
  | { readonly action: "delete"; readonly uuid: string; readonly reason: string };

/** Retention times. */
export interface GcOptions {
  readonly nowMs: number;
  /** Time between marking an exited pod and deleting it. rkt: 30 minutes. */
  readonly graceMs: number;
  /** Time for which a prepared pod is kept without being started. rkt: 24 hours. */
  readonly preparedMs: number;
  /** Marks pods without deleting any. */
  readonly isMarkOnly: boolean;
}

/**
 * Decides which pods to mark and delete. All actions are idempotent, and after a crash the next run continues.
 */
export function planGc(pods: readonly GcPod[], options: GcOptions): GcAction[] {
  const actions: GcAction[] = [];
  // The time of a file has fractions of a millisecond, so it can be ahead of the clock.
  const isOld = (pod: GcPod, ms: number) => Math.max(0, options.nowMs - pod.sinceMs) >= ms;
  for (const pod of pods) {
    const mark = (to: "exited-garbage" | "garbage", reason: string) =>
      actions.push({ action: "mark", uuid: pod.uuid, to, reason });
    const remove = (reason: string) => {
      if (!options.isMarkOnly) actions.push({ action: "delete", uuid: pod.uuid, reason });
    };
    switch (pod.state) {
      case "embryo":
        // Pods are in this phase only briefly, so an old one belongs to a dead process.
        if (isOld(pod, EMBRYO_MS)) mark("garbage", "its preparation was never begun");
        break;
      case "aborted prepare":
        mark("garbage", "its preparation was interrupted");
        break;
      case "prepared":
        if (isOld(pod, options.preparedMs)) mark("garbage", "it was prepared and never run");
        break;
      case "exited":
        if (!pod.isKept) {
          mark("exited-garbage", "it has exited");
          if (options.graceMs === 0) remove("it has exited");
        }
        break;
      case "exited garbage":
        if (isOld(pod, options.graceMs)) remove("it exited long ago");
        break;
      case "garbage":
        remove("it never ran");
        break;
      case "preparing":
      case "running":
        break;
    }
    const last = actions.at(-1);
    if (last?.action === "mark" && last.uuid === pod.uuid && last.to === "garbage") remove(last.reason);
  }
  return actions;
}

const EMBRYO_MS = 60_000;
