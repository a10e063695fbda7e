import type { ArgumentRules } from "./core/argument-rules.ts";
import type { BootRecord, BootStage } from "./core/bootlog.ts";
import type { ArgumentChange } from "./core/change-options.ts";
import type { FailureReason } from "./core/reason.ts";
import type { BootEntry, BootState, Firmware, Trial } from "./core/state.ts";

/** A deployment to boot. `Deployment` from `@keelson/ostree` implements it. */
export interface BootableDeployment {
  /** `<commit>.<serial>`. */
  readonly id: string;
  /** Path of the deployment. It contains `usr/lib/modules/<version>/{vmlinuz,initramfs.img}`. */
  readonly path: string;
  readonly version?: string | undefined;
  /** Kernel arguments of this machine, in addition to those of the image in `usr/lib/keelson/cmdline`. */
  readonly kernelArgs?: readonly string[] | undefined;
  /** What the configuration of this machine changes in all these arguments. */
  readonly argumentRules?: ArgumentRules | undefined;
}

/** A failed trial. {@link BootControl.markGood} removes it. */
export interface RolledBack {
  readonly id: string;
  readonly deployment: string;
  readonly version?: string;
  readonly reason: FailureReason;
}

/** Boot configuration and history, from the point of view of the running system. */
export interface BootStatus extends BootState {
  /** How this system was booted; undefined if the kernel command line has no `keelson.loader=`. */
  readonly firmware: Firmware | undefined;
  /** Id of the last good entry, according to the loader that booted this system. */
  readonly default: string | undefined;
  /** Entry on trial, according to the same loader. */
  readonly trial?: Trial;
  readonly bootedEntry?: BootEntry;
  /** Whether the running system is on trial. */
  readonly bootedIsTrial: boolean;
  readonly rolledBack?: RolledBack;
  /** Last boot attempts, oldest first. */
  readonly attempts: readonly BootRecord[];
  /** On a mirror, the deployments that an ESP would boot which has missed a change. They must not be deleted. */
  readonly laggingDeployments?: readonly string[];
}

/** Controls what the machine boots next. Nothing else may write to the ESP. */
export interface BootControl {
  state(): Promise<BootStatus>;
  /**
   * Puts a deployment on trial: it boots next, at most `tries` times (default 3) unless it is marked good. Removes unused files and earlier
   * failed trials. A power cut leaves either the old or the new configuration.
   *
   * @throws BootEntryError | EspFullError the bootable entries are unchanged
   */
  writeTrial(deployment: BootableDeployment, options?: { readonly tries?: number }): Promise<BootEntry>;
  /**
   * Makes the entry of the running system the last good one in both loaders, and removes a failed trial. Keeps a trial that has not
   * been booted yet. Can be called at every boot.
   */
  markGood(): Promise<void>;
  /**
   * Selects the previous system for the next boot. If the running system is on trial, ends the trial, so that the last good entry
   * boots. Otherwise puts the deployment before the running one on trial.
   *
   * @throws BootEntryError there is no earlier system
   */
  rollback(): Promise<BootEntry>;
  /**
   * Gives the entries that boot next the kernel arguments of their deployments, from the image and the machine. They apply at the next start. A
   * power cut leaves the old or the new arguments.
   *
   * @returns undefined if nothing changes
   * @throws BootEntryError an update is on trial, or the arguments are invalid; the entries are unchanged
   */
  updateArguments(
    deployments: readonly BootableDeployment[],
    options?: { readonly isDryRun?: boolean },
  ): Promise<ArgumentChange | undefined>;
  /** Records the stage that this boot has reached. */
  recordStage(stage: BootStage, detail?: string): Promise<void>;
}
