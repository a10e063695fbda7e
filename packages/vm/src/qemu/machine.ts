import { join } from "node:path";
import type { VolatileDisk } from "../disk/volatile-disk.ts";
import type { Unflushed } from "../disk/write-cache.ts";
import { ClusterError, MachineStateError } from "../errors.ts";
import { readTail, sizeOf } from "../files.ts";
import { OsMachine, type OsMachineOptions } from "../os-machine.ts";
import { type ExecResult, type MachineState, NOTHING_LOST, type PowerCutReport } from "../port.ts";
import { waitFor } from "../wait.ts";
import { bootTimes } from "./console.ts";
import { DebugChannel } from "./debug-channel.ts";
import { type VmEnd, VmProcess } from "./vm-process.ts";

const LOG_BYTES_MAX = 1 << 20;
const EXEC_TIMEOUT_MS = 60_000;
/** Maximum number of consecutive boots that do not come up, after which the machine is not restarted. */
const SILENT_BOOTS_MAX = 30;

/** An event of a VM, for timelines. */
export interface VmEvent {
  readonly machine: string;
  readonly what: "power-on" | "reset" | "up" | "power-off" | "power-cut";
  /** Selected boot entry, or writes lost in a power cut. */
  readonly detail?: string;
}

/** Boot selection and disk cache of a VM. */
export interface VmPower {
  /** Returns QEMU's command line for the next start, and the boot entry for a direct boot. The disk must not be in use. */
  prepareBoot(): Promise<{ readonly argv: readonly string[]; readonly entry?: string }>;
  /** Called after QEMU ended because of a reset or power-off. The disk's cache keeps its content. */
  settle(): Promise<void>;
  /** Called after QEMU was killed. */
  cut(): Promise<PowerCutReport>;
}

/** Options of {@link QemuMachine}. */
export interface QemuMachineOptions extends OsMachineOptions {
  readonly directory: string;
  readonly power: VmPower;
  /** Disk of the machine, if it has a volatile cache. */
  readonly volatile: VolatileDisk | undefined;
  readonly onEvent?: ((event: VmEvent) => void) | undefined;
}

/** Returns the paths of a machine's files. */
export function machineFiles(directory: string) {
  return {
    console: join(directory, "console.log"),
    journal: join(directory, "journal.log"),
    qemuLog: join(directory, "qemu.log"),
    debug: join(directory, "debug.sock"),
    hub: join(directory, "hub.sock"),
    nbd: join(directory, "disk.sock"),
    disk: join(directory, "disk.raw"),
    kernels: join(directory, "kernels"),
    uefiVariables: join(directory, "uefi-vars.fd"),
  };
}

/** State from power-on to power-off or power cut, across reboots. */
interface Session {
  vm: VmProcess | undefined;
  debug: DebugChannel | undefined;
  isCut: boolean;
  /** Effect of the power cut. */
  report: PowerCutReport;
  silentBoots: number;
  over: Promise<void>;
}

/** A VM that boots the OS image. */
export class QemuMachine extends OsMachine {
  readonly #options: QemuMachineOptions;
  readonly #files: ReturnType<typeof machineFiles>;
  #session: Session | undefined;
  #paused = false;
  #bootId: string | undefined;
  #isUp = false;
  #bootSeconds: number | undefined;
  /** Start of the current boot in the console log. */
  #consoleStart = 0;
  #problem: unknown;

  constructor(options: QemuMachineOptions) {
    const files = machineFiles(options.directory);
    super(options, files);
    this.#options = options;
    this.#files = files;
  }

  get state(): MachineState {
    if (this.#session === undefined) return "stopped";
    return this.#paused ? "paused" : "running";
  }

  /** PID of QEMU. */
  get pid(): number | undefined {
    return this.#session?.vm?.pid;
  }

  /** Seconds from the kernel's start to multi-user.target in the last boot. */
  get bootSeconds(): number | undefined {
    return this.#bootSeconds;
  }

  /** Id of the current boot if it is up. */
  get lastBootId(): string | undefined {
    return this.#isUp ? this.#bootId : undefined;
  }

  /** Starts QEMU and waits until the machine accepts commands, which is after multi-user.target. */
  async boot(signal?: AbortSignal): Promise<void> {
    this.need("stopped", "start");
    this.#problem = undefined;
    this.#paused = false;
    const session: Session = {
      vm: undefined,
      debug: undefined,
      isCut: false,
      report: NOTHING_LOST,
      silentBoots: 0,
      over: Promise.resolve(),
    };
    this.#session = session;
    session.over = this.#runUntilOff(session);
    const ended = new AbortController();
    void session.over.then(() => ended.abort(this.#problem ?? new ClusterError("QEMU has ended")));
    try {
      await waitFor(`boot of ${this.name}`, () => this.lastBootId, {
        timeoutMs: this.bootTimeoutMs,
        signal: signal === undefined ? ended.signal : AbortSignal.any([ended.signal, signal]),
        everyMs: 100,
      });
    } catch (error) {
      await this.kill();
      const console = (await readTail(this.#files.console, 2000)).trim();
      const qemu = (await readTail(this.#files.qemuLog, 2000)).trim();
      throw new ClusterError(
        `machine ${this.name} did not boot; output of QEMU: ${qemu || "nothing"}; its console ends: ${console || "empty"}`,
        {},
        { cause: error },
      );
    }
  }

  /** Runs QEMU, and restarts it as long as it ends because of a reset. */
  async #runUntilOff(session: Session): Promise<void> {
    try {
      while (!session.isCut) {
        if (session.silentBoots >= SILENT_BOOTS_MAX) {
          throw new ClusterError(`machine ${this.name} has reset itself ${SILENT_BOOTS_MAX} times without coming up`);
        }
        const end = await this.#runOnce(session);
        if (session.isCut || end !== "reset") break;
      }
    } catch (error) {
      this.#problem = error;
    } finally {
      this.#isUp = false;
      this.#session = undefined;
    }
  }

  async #runOnce(session: Session): Promise<VmEnd> {
    const { power, directory } = this.#options;
    const { argv, entry } = await power.prepareBoot();
    await this.#newBoot(session);
    const vm = await VmProcess.start({
      argv,
      directory,
      log: this.#files.qemuLog,
      onReset: () => {
        session.debug?.reset();
        this.#emit("reset");
        void this.#newBoot(session);
      },
    });
    session.vm = vm;
    this.#emit("power-on", entry);
    if (session.isCut) await vm.kill();
    void this.#connectDebug(session, vm).catch((error: unknown) => {
      this.#problem = error;
    });
    const end = await vm.ended;
    session.vm = undefined;
    session.debug?.[Symbol.dispose]();
    session.debug = undefined;
    this.#isUp = false;
    if (end === "other") {
      session.report = await power.cut();
    } else {
      await power.settle();
      this.#emit(end === "reset" ? "reset" : "power-off");
    }
    return end;
  }

  async #newBoot(session: Session): Promise<void> {
    this.#isUp = false;
    session.silentBoots++;
    this.#consoleStart = await sizeOf(this.#files.console);
  }

  async #connectDebug(session: Session, vm: VmProcess): Promise<void> {
    const debug: DebugChannel = await DebugChannel.connect(
      this.#files.debug,
      () => void this.#onUp(session, vm, debug).catch(() => {}), // Ended or reset again; the state shows that.
      vm.signal,
    );
    if (session.vm === vm) session.debug = debug;
    else debug[Symbol.dispose]();
  }

  /** Called when the guest accepts commands. Reads boot id and boot time, after which the machine counts as up. */
  async #onUp(session: Session, vm: VmProcess, debug: DebugChannel): Promise<void> {
    const { stdout } = await debug.exec("cat /proc/sys/kernel/random/boot_id", this.bootTimeoutMs);
    const bootId = stdout.trim();
    if (bootId === this.#bootId && this.#isUp) return; // Only the debug service in the guest was restarted.
    this.#bootSeconds = await waitFor(
      "the boot report",
      async () => {
        const bytes = (await sizeOf(this.#files.console)) - this.#consoleStart;
        return bootTimes(await readTail(this.#files.console, Math.min(bytes, LOG_BYTES_MAX))).at(-1);
      },
      { timeoutMs: this.bootTimeoutMs, everyMs: 100, signal: vm.signal },
    );
    if (session.vm !== vm) return;
    this.#bootId = bootId;
    this.#isUp = true;
    session.silentBoots = 0;
    this.#emit("up");
  }

  #emit(what: VmEvent["what"], detail?: string): void {
    this.#options.onEvent?.({ machine: this.name, what, detail });
  }

  async powerCut(): Promise<PowerCutReport> {
    const session = this.#session;
    if (session === undefined) return NOTHING_LOST;
    session.isCut = true;
    await session.vm?.kill();
    await session.over;
    const { unflushedWrites, lostWrites, tornWrites } = session.report;
    this.#emit("power-cut", `${unflushedWrites} writes not flushed, ${lostWrites} lost, ${tornWrites} torn`);
    return session.report;
  }

  /** Number of recorded writes and flushes of the disk (see `recordDisk`). */
  get diskRequests(): number {
    return this.#options.volatile?.recorded ?? 0;
  }

  /**
   * Restores the disk as a power cut after the first `count` recorded requests would have left it, and stops recording. Tests can
   * thus try many power cuts after a single run.
   *
   * @throws MachineStateError the machine is not stopped
   * @throws ClusterError fewer requests are recorded, or none
   */
  async rewindDisk(count: number, unflushed: Unflushed, random: () => number): Promise<PowerCutReport> {
    this.need("stopped", "rewind the disk of");
    const { volatile } = this.#options;
    if (volatile === undefined) throw new ClusterError(`the disk of ${this.name} is not recorded`);
    volatile.stopRecording();
    return await volatile.rewind(count, unflushed, random);
  }

  /** Path of the raw disk on the host. Read it only while the machine is stopped. */
  get diskPath(): string {
    return this.#files.disk;
  }

  async pause(): Promise<void> {
    this.need("running", "pause");
    await (await this.#session?.vm?.qmp)?.execute("stop");
    this.#paused = true;
  }

  async resume(): Promise<void> {
    this.need("paused", "resume");
    await (await this.#session?.vm?.qmp)?.execute("cont");
    this.#paused = false;
  }

  /** Sends a command to QEMU itself, such as `screendump`. */
  async monitor(command: string, parameters: Readonly<Record<string, unknown>>): Promise<void> {
    await (await this.#session?.vm?.qmp)?.execute(command, parameters);
  }

  /** Presses the ACPI power button, as `virsh shutdown` does. */
  async pressPowerButton(): Promise<void> {
    this.need("running", "press the power button of");
    await (await this.#session?.vm?.qmp)?.execute("system_powerdown");
  }

  async exec(command: string, options: { timeoutMs?: number } = {}): Promise<ExecResult> {
    this.need("running", "run a command on");
    const debug = this.#session?.debug;
    if (debug === undefined) throw new MachineStateError(`machine ${this.name} is not up yet`);
    return await debug.exec(command, options.timeoutMs ?? EXEC_TIMEOUT_MS);
  }
}
