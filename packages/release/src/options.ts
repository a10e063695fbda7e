import type { Progress } from "@keelson/image-builder";
import type { MirrorOptions } from "@keelson/image-builder/internal";
import type { Policy, Report } from "./core/promotion.ts";
import type { NodeOptions } from "./node.ts";

/** Settings of a run. */
export interface ReleaseOptions extends MirrorOptions, NodeOptions, Policy {
  /** Path of a source archive, or of a clone. */
  readonly repository: string;
  /** A run keeps its files in `release` below it, and removes what it finds there. */
  readonly cacheDir: string;
  /** Each gets a VM in the gate. */
  readonly firmwares: readonly ("bios" | "uefi")[];
  /** Duration of a rollout in `stable`. */
  readonly rolloutS: number;
  /** Age of the newest version from which updates without security fixes make a new one. */
  readonly batchS: number;
  /** Number of versions that a stream keeps. */
  readonly keep: number;
  /** Whether to make a version without news, or from inputs that have failed today. */
  readonly isForced: boolean;
  readonly isDryRun: boolean;
  /** Returns what all machines say. */
  readonly machines: () => Promise<readonly Report[]>;
  readonly progress: Progress;
  readonly signal: AbortSignal;
}
