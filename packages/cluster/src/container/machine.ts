import { randomUUID } from "node:crypto";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { run } from "@keelson/host/command";
import { findCgroup2, SystemdContainer } from "@keelson/linux";
import {
  type ExecResult,
  type HostShell,
  type MachineState,
  MachineStateError,
  NOTHING_LOST,
  OsMachine,
  type OsMachineOptions,
  type PowerCutReport,
} from "@keelson/vm";
import type { MachineNetwork } from "../network/network.ts";

const EXEC_TIMEOUT_MS = 30_000;
const BOOT_TIMEOUT_MS = 60_000;
/** Mount point of `<directory>/host` in the machine. */
const HOST_DIRECTORY = "/run/keelson-host";

/** Makes the image's journal unit, which VMs use, write to a file of the host. */
const JOURNAL_DROPIN = [
  "[Unit]",
  "ConditionPathExists=",
  "[Service]",
  "StandardOutput=",
  // A container has the boot id of its host, so --boot would copy its earlier boots again. PID 1 writes this file when it starts.
  "ExecStart=",
  "ExecStart=sh -c 'exec journalctl --since=@$$(stat -c %%.6Y /run/systemd/container) --lines=all --follow --output=short-iso --no-hostname _TRANSPORT=stdout _TRANSPORT=journal _TRANSPORT=syslog'",
  `StandardOutput=append:${HOST_DIRECTORY}/journal.log`,
  "",
].join("\n");

/** Options of {@link ContainerMachine}. */
export interface ContainerMachineOptions extends Omit<OsMachineOptions, "bootTimeoutMs"> {
  readonly directory: string;
  /** Root file system of the image. It is not modified. */
  readonly rootfs: string;
  readonly network: MachineNetwork;
  /** Files for /etc, by relative path, such as `keelson/etcd.env`. */
  readonly etc: Readonly<Record<string, string>>;
  /** Multiplies the timeout of a boot, for a slow or busy host. Default 1. */
  readonly hostSlowness?: number | undefined;
}

/**
 * Removes the rules that an earlier boot has left in a network namespace, as a real machine loses them with its power.
 * It uses the `nft` in the image's `rootfs`, because the host may have none, and an older version crashes on the sets of a newer one.
 */
export async function clearPacketFilter(netns: string, rootfs: string): Promise<void> {
  await run(["nsenter", `--net=/run/netns/${netns}`, "chroot", rootfs, "/usr/sbin/nft", "flush", "ruleset"]);
}

/** A machine in a container, with systemd from the OS image as PID 1. */
export class ContainerMachine extends OsMachine {
  readonly #options: ContainerMachineOptions;
  #container: SystemdContainer | undefined;
  #paused = false;
  #isCut = false;
  /** Whether the machine has power; stays true during reboots. */
  #isOn = false;
  /** Resolves when the machine has no power. */
  #over: Promise<void> = Promise.resolve();
  #bootId: string | undefined;

  constructor(options: ContainerMachineOptions) {
    const at = (name: string) => join(options.directory, name);
    super(
      { ...options, bootTimeoutMs: BOOT_TIMEOUT_MS * (options.hostSlowness ?? 1) },
      { console: at("console.log"), journal: at("host/journal.log") },
    );
    this.#options = options;
  }

  get state(): MachineState {
    if (!this.#isOn) return "stopped";
    return this.#paused ? "paused" : "running";
  }

  get shell(): HostShell | undefined {
    const container = this.#container;
    return this.state === "running" && container?.isRunning === true ? shellOfContainer(container) : undefined;
  }

  /** Host PID of the machine's PID 1. */
  get pid(): number | undefined {
    return this.#container?.isRunning === true ? this.#container.pid : undefined;
  }

  /** Starts systemd on the existing disk and waits until the boot is complete. */
  async boot(signal?: AbortSignal): Promise<void> {
    this.need("stopped", "start");
    await this.#over;
    signal?.throwIfAborted();
    this.#isCut = false;
    this.#bootId = undefined;
    const starting = this.#start();
    // Set before the container runs: kill() must also end one that is starting, such as when another machine could not start.
    this.#over = starting.then(
      (started) => {
        this.#isOn = true;
        return this.#untilOver(started);
      },
      () => {},
    );
    const container = await starting;
    try {
      await this.#waitUp(container);
    } catch (error) {
      await this.kill();
      throw error;
    }
  }

  async #start(): Promise<SystemdContainer> {
    const { directory, rootfs, network, spec } = this.#options;
    const hostDirectory = join(directory, "host");
    const podDirectory = join(directory, "rkt");
    await mkdir(hostDirectory, { recursive: true });
    await mkdir(podDirectory, { recursive: true });
    await this.#writeEtc();
    await clearPacketFilter(network.netns, rootfs);
    this.#paused = false;
    const container = await SystemdContainer.start({
      lowerdirs: [rootfs],
      overlay: join(directory, "disk"),
      hostname: spec.name,
      machineId: spec.machineId,
      netns: network.netns,
      binds: [
        { source: hostDirectory, target: HOST_DIRECTORY },
        // Outside the machine's overlay, because the roots of pods are overlays, too, and those cannot be nested.
        { source: podDirectory, target: "/var/lib/rkt" },
      ],
      consoleLog: join(directory, "console.log"),
    });
    this.#container = container;
    return container;
  }

  async #waitUp(container: SystemdContainer): Promise<void> {
    await container.waitBoot(this.bootTimeoutMs);
    this.#bootId = randomUUID();
  }

  /** Restarts the container after each reboot. Returns when it ends for another reason or a boot fails. */
  async #untilOver(container: SystemdContainer): Promise<void> {
    let current = container;
    if (this.#isCut) await current.kill();
    for (;;) {
      if ((await current.exited) !== "reboot" || this.#isCut) break;
      this.#bootId = undefined;
      try {
        current = await this.#start();
      } catch {
        break; // waitReboot reports that the machine has ended.
      }
      if (this.#isCut) await current.kill();
      else void this.#waitUp(current).catch(() => current.kill());
    }
    this.#container = undefined;
    this.#isOn = false;
  }

  /** Writes the configuration to the disk's upper layer, which the machine sees in its /etc. */
  async #writeEtc(): Promise<void> {
    const etc = join(this.#options.directory, "disk/upper/etc");
    const files = {
      ...this.#options.etc,
      "systemd/system/keelson-journal.service.d/10-container.conf": JOURNAL_DROPIN,
    };
    for (const [name, content] of Object.entries(files)) {
      const path = join(etc, name);
      await mkdir(dirname(path), { recursive: true, mode: 0o755 });
      await rm(path, { force: true });
      await writeFile(path, content, { mode: 0o644 });
    }
  }

  async powerCut(): Promise<PowerCutReport> {
    this.#isCut = true;
    await this.#container?.kill();
    await this.#over;
    return NOTHING_LOST;
  }

  get lastBootId(): string | undefined {
    return this.#bootId;
  }

  async pause(): Promise<void> {
    await this.#containerIn("running", "pause").pause();
    this.#paused = true;
  }

  async resume(): Promise<void> {
    await this.#containerIn("paused", "resume").resume();
    this.#paused = false;
  }

  async exec(command: string, options: { timeoutMs?: number } = {}): Promise<ExecResult> {
    const container = this.#containerIn("running", "run a command on");
    const timeoutMs = options.timeoutMs ?? EXEC_TIMEOUT_MS;
    const { exitCode, stdout, stderr } = await container.exec(["sh", "-c", command], { check: false, timeoutMs });
    return { exitCode, stdout, stderr };
  }

  #containerIn(state: "running" | "paused", verb: string): SystemdContainer {
    this.need(state, verb);
    if (this.#container?.isRunning === true) return this.#container;
    throw new MachineStateError(`cannot ${verb} machine ${this.name}: it is rebooting`);
  }
}

/**
 * Joins the container's cgroup, so that freezing and killing the machine reach the command, then enters its namespaces. The first nsenter
 * remains as the command's parent, and does not pass on SIGTERM. `--pdeathsig` therefore ends the command with it.
 */
const ENTER = [
  'echo 0 >"$0/init.scope/cgroup.procs" 2>/dev/null || echo 0 >"$0/cgroup.procs"',
  'exec nsenter -t "$1" -p -- setpriv --pdeathsig TERM nsenter -t "$1" -m -u -i -n -C -- sh -c "$2"',
].join("\n");

/** Returns how the host runs commands in a container. */
function shellOfContainer({ name, pid }: SystemdContainer): HostShell {
  return {
    argv: ["sh", "-c", ENTER, join(findCgroup2(), name), String(pid)],
    env: { PATH: "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", HOME: "/root", LANG: "C.UTF-8" },
    cwd: "/",
  };
}
