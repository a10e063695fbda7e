import { readFileSync } from "node:fs";
import type { BootControl, BootStatus } from "@keelson/boot";
import { type ArgumentChange, type ArgumentRules, argumentOf, PARTITION_NAMES } from "@keelson/boot/core";
import { run } from "@keelson/host/command";
import type { Sysroot } from "@keelson/ostree";
import { mountSysroot } from "./writable-sysroot.ts";

/** Mount point of `efi.mount`. */
const ESP = "/efi";
const BOOTLOG = `/dev/disk/by-partlabel/${PARTITION_NAMES.bootlog}`;

/** What rules change on a machine. */
export interface ArgumentPreview {
  /** Undefined if the boot entry is as the rules say. */
  readonly change: ArgumentChange | undefined;
  /** Whether the rules are the ones that updates keep. */
  readonly isKept: boolean;
  /** Whether the next start uses the same boot entry as the last one. */
  readonly isRunning: boolean;
}

/**
 * The kernel arguments of this machine. Its boot entry has them for the next start, and the origin of its deployment has the rules for them, from
 * which updates make their entries.
 */
export class MachineArguments implements AsyncDisposable {
  readonly #boot: BootControl;
  readonly #sysroot: Sysroot;
  readonly #mount: Disposable | undefined;

  constructor(boot: BootControl, sysroot: Sysroot, mount?: Disposable) {
    this.#mount = mount;
    this.#boot = boot;
    this.#sysroot = sysroot;
  }

  /** Opens the kernel arguments; undefined if this system does not start from boot entries of Keelson. */
  static async open(): Promise<MachineArguments | undefined> {
    const cmdline = readFileSync("/proc/cmdline", "utf8");
    if (argumentOf(cmdline, "keelson.entry") === undefined) return undefined;
    // systemd has its own timeouts for the check and the mount.
    await run(["systemctl", "start", "efi.mount"], { timeoutMs: Infinity });
    // Few configurations have kernel arguments.
    const [{ openBoot }, { openSysroot }] = await Promise.all([import("@keelson/boot"), import("@keelson/ostree")]);
    const boot = await openBoot({ esp: ESP, bootlog: BOOTLOG, cmdline });
    using stack = new DisposableStack();
    const sysroot = await openSysroot(stack.use(await mountSysroot()).path, { cmdline });
    return new MachineArguments(boot, sysroot, stack.move());
  }

  async [Symbol.asyncDispose](): Promise<void> {
    using _mount = this.#mount;
    await this.#sysroot[Symbol.asyncDispose]();
  }

  /** Compares this machine with rules. */
  async preview(rules: ArgumentRules): Promise<ArgumentPreview> {
    const booted = this.#sysroot.booted();
    const own = this.#sysroot
      .deployments()
      .filter(({ sequence }) => booted !== undefined && sequence >= booted.sequence)
      .map((deployment) => ({ ...deployment, argumentRules: rules }));
    const { shouldExist, shouldNotExist } = booted?.argumentRules ?? { shouldExist: [], shouldNotExist: [] };
    return {
      change: await this.#boot.updateArguments(own, { isDryRun: true }),
      isKept:
        JSON.stringify([shouldExist, shouldNotExist]) === JSON.stringify([rules.shouldExist, rules.shouldNotExist]),
      isRunning: isNextRunning(await this.#boot.state()),
    };
  }

  /**
   * Makes rules apply at the next start, and after updates.
   *
   * @returns undefined if the boot entry stays as it is
   */
  async write(rules: ArgumentRules): Promise<ArgumentChange | undefined> {
    await this.#sysroot.setArgumentRules(rules);
    return await this.#boot.updateArguments(this.#sysroot.deployments());
  }
}

const isNextRunning = ({ bootedEntry, trial, default: good }: BootStatus): boolean =>
  bootedEntry !== undefined && bootedEntry.id === (trial === undefined || trial.triesLeft === 0 ? good : trial.id);
