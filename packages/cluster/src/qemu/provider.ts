import { existsSync } from "node:fs";
import { cp, mkdir, mkdtemp, rm } from "node:fs/promises";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { pathExists } from "@keelson/host/optional";
import { findProgram, type PinnedImage } from "@keelson/image-builder";
import {
  type Acceleration,
  addMachineArguments,
  ClusterError,
  dieWithParent,
  type FirmwareKind,
  hasBootEntries,
  type MachineSpec,
  machineArguments,
  machineFiles,
  makeSocketDirectory,
  ProviderUnavailableError,
  prepareDisk,
  probeAcceleration,
  QEMU,
  QemuMachine,
  QemuPower,
  type Unflushed,
  type VmEvent,
  VolatileDisk,
  whyNotFirmware,
  whyNotQemu,
} from "@keelson/vm";
import { completeGroups } from "../groups.ts";
import { directoryOf, type ImageOptions, takeImage } from "../image.ts";
import { ETCD_CLIENT_PORT, FLEET_PORT, type NodeAddress } from "../node-config.ts";
import type { MachineProvider, MtlsCluster } from "../port.ts";
import { checkServices, type ServiceAddress, type Services, serviceAddress } from "../services/open.ts";
import { checkSpecs } from "../spec.ts";
import { deviceArguments, type HostLink, hostSideAddress, macAddress } from "./cards.ts";
import { writeFwCfg } from "./fw-cfg.ts";
import { HostNetwork } from "./host-network.ts";
import { Hub } from "./hub.ts";
import type { LinkFaults } from "./switch.ts";

const BOOT_TIMEOUT_MS = { kvm: 60_000, tcg: 360_000 } as const;
/** Default memory: enough for the update agent, etcd, fleetd and a container with Node, which take 60 to 100 MB each. */
const MEMORY_MIB = 768;

/** Options of {@link QemuProvider}. */
export interface QemuProviderOptions {
  /** An image of `osctl build`: pinned, to be released with the provider, or a directory that does not change while machines run. */
  readonly image: PinnedImage | string;
  /** Directory for the machines and their disks, which is kept. Default: a temporary directory that is removed at the end. */
  readonly directory?: string;
  readonly memoryMiB?: number;
  /** Number of CPUs. Default: one under emulation if the host has fewer than two CPUs for each machine, else two. */
  readonly cpus?: number;
  /** Default: KVM if a test boot succeeds, else emulation. */
  readonly acceleration?: Acceleration;
  /** Boot method. Default `direct`, which is the fastest and selects the same entry as the boot loaders. */
  readonly firmware?: FirmwareKind;
  /**
   * Writes that a power cut loses. `page-cache` (default): none that reached QEMU. `volatile-cache`: unflushed writes, as specified by
   * `unflushed`.
   */
  readonly disk?: "page-cache" | "volatile-cache";
  /** Effect of a power cut on unflushed writes. Default `some`: each is randomly written, torn or lost. */
  readonly unflushed?: Unflushed;
  /** Returns random numbers from 0 up to 1. Default `Math.random`. */
  readonly random?: () => number;
  /** Whether to record all writes for {@link QemuMachine.rewindDisk}. Needs `volatile-cache`. */
  readonly recordDisk?: boolean;
  /** Size of the machines' disks. Default: the size of the image's disk. */
  readonly diskMiB?: number;
  /** Network between host and VMs; see {@link HostLink}. Default `tap` if this host supports it, else `user`. */
  readonly network?: HostLink["kind"];
  /** Further configuration files by fw_cfg name, such as `opt/keelson/update.env` (see image/README.md). */
  readonly config?: Readonly<Record<string, string>>;
  /**
   * How new machines get their settings. `fw_cfg` (default): from QEMU at each boot, which is the fastest. `ignition`: by a configuration, which their first
   * boot writes to the disk. Those that have a disk get them from QEMU.
   */
  readonly settings?: "fw_cfg" | "ignition";
  /** Configures new machines instead, as those of a cluster with mTLS. Needs `tap`. */
  readonly mtls?: MtlsCluster | undefined;
  /** Services of the host to offer to machines. Needs `tap`. */
  readonly services?: Services;
  /** Ports of the machines that the host can reach, besides those of etcd and fleet. With `tap` it reaches all. */
  readonly ports?: readonly number[];
  /** Multiplies the timeout of a boot, for a slow or busy host. Default 1. */
  readonly hostSlowness?: number | undefined;
  readonly onEvent?: (event: VmEvent) => void;
}

/** Provides machines as VMs that boot the OS image. They have one network between them and another one to the host. */
export class QemuProvider implements MachineProvider {
  readonly kind = "qemu";
  readonly supports;
  readonly mtls;
  readonly #options: QemuProviderOptions;
  readonly #hub = new Hub();
  #acceleration: Acceleration = "tcg";
  #directory = "";
  #network: HostNetwork | undefined;
  readonly #disks: VolatileDisk[] = [];
  #machines: QemuMachine[] = [];

  constructor(options: QemuProviderOptions) {
    this.#options = options;
    this.mtls = options.mtls;
    this.supports = { reboot: true, volatileCache: options.disk === "volatile-cache" };
  }

  get slowness(): number {
    return this.#acceleration === "kvm" ? 2 : 10;
  }

  /** Services of the host that machines can reach. */
  get services(): Services {
    return this.#options.services ?? {};
  }

  get acceleration(): Acceleration {
    return this.#acceleration;
  }

  /** PIDs of the QEMU processes, to be ended after a crash of the harness. */
  get pids(): number[] {
    return this.#machines.flatMap((machine) => machine.pid ?? []);
  }

  async start(specs: readonly MachineSpec[], options: { signal?: AbortSignal } = {}): Promise<readonly QemuMachine[]> {
    checkSpecs(specs);
    checkServices(this.#options.services ?? {});
    if (this.#machines.length > 0) throw new ClusterError("this provider has started its machines already");
    const image = directoryOf(this.#options.image);
    const disk = join(image, "disk.img");
    const problem =
      whyNotQemu() ?? (await whyNotImage(disk)) ?? (await whyNotFirmware(this.#options.firmware ?? "direct"));
    if (problem !== undefined) throw new ProviderUnavailableError(problem);
    const qemu = findProgram(QEMU) ?? QEMU;
    const kernel = join(image, "vmlinuz");
    this.#acceleration = this.#options.acceleration ?? (await probeAcceleration(qemu, kernel));
    this.#directory = this.#options.directory ?? (await mkdtemp(join(tmpdir(), "keelson-vm-")));
    await makeSocketDirectory(this.#directory);
    const { ports = [], services = {} } = this.#options;
    const network = await HostNetwork.create(
      specs.map((spec) => spec.name),
      {
        kind: this.mtls === undefined ? this.#options.network : "tap",
        services,
        ports: [...new Set([ETCD_CLIENT_PORT, FLEET_PORT, ...ports])],
        directory: this.#directory,
      },
    );
    this.#network = network;
    const nodes = specs.map((spec, i) => ({
      spec,
      peerAddress: `10.77.0.${i + 11}`,
      hostAddress: hostSideAddress(network.linkOf(spec.name)),
    }));
    const fallback = (await hasBootEntries(disk)) ? undefined : { kernel, initramfs: join(image, "initramfs.cpio") };
    for (const [i, node] of nodes.entries()) {
      this.#machines.push(await this.#prepare(qemu, disk, { node, nodes, index: i, network, fallback }));
    }
    await Promise.all(this.#machines.map((machine) => machine.boot(options.signal)));
    await this.mtls?.start(nodes.map(({ hostAddress }) => hostAddress));
    return this.#machines;
  }

  /** Writes the configuration of a machine, and creates its disk if it does not exist. */
  async #prepare(qemu: string, image: string, machine: Prepared): Promise<QemuMachine> {
    const { node, network, index, nodes } = machine;
    const { spec } = node;
    const link = network.linkOf(spec.name);
    const options = this.#options;
    const directory = join(this.#directory, spec.name);
    await mkdir(directory, { recursive: true });
    const files = machineFiles(directory);
    const mac = { peer: macAddress(0, index), host: macAddress(1, index) };
    const firmware = options.firmware ?? "direct";
    const vm = {
      acceleration: this.#acceleration,
      cpus: options.cpus ?? defaultCpus(this.#acceleration, nodes.length),
      memoryMiB: options.memoryMiB ?? MEMORY_MIB,
      machineId: spec.machineId,
      hostname: spec.name,
    };
    const isNew = !existsSync(files.disk);
    await prepareDisk(image, files.disk, {
      sizeMiB: options.diskMiB,
      // QEMU passes these arguments to kernels that it loads itself. Other kernels get them from the disk.
      change: firmware === "direct" ? undefined : (copy) => addMachineArguments(copy, machineArguments(vm)),
    });
    const volatile = options.disk === "volatile-cache" ? await VolatileDisk.open(files.disk, files.nbd) : undefined;
    if (volatile !== undefined) this.#disks.push(volatile);
    if (options.recordDisk === true) await volatile?.startRecording();
    await this.#hub.addPort(spec.name, files.hub);
    const inNamespace = network.namespace === undefined ? [] : ["nsenter", `--net=/run/netns/${network.namespace}`];

    const power = new QemuPower({
      firmware,
      program: [...inNamespace, ...dieWithParent(), qemu],
      vm: {
        ...vm,
        fwCfg: await writeFwCfg(directory, {
          node,
          nodes,
          mac,
          link,
          config: options.config,
          isConfigured: isNew && options.settings === "ignition",
          mtls: this.mtls?.configure.bind(this.mtls, spec.name),
        }),
        extra: deviceArguments(mac, link),
      },
      disk: files.disk,
      volatile,
      unflushed: options.unflushed ?? "some",
      random: options.random ?? Math.random,
      uefiVariables: files.uefiVariables,
      kernels: files.kernels,
      fallback: machine.fallback,
    });
    const urlOf = (port: number) => network.urlOf(spec.name, port);
    const apiOf = (port: number) => (this.mtls === undefined ? urlOf(port) : urlOf(port).replace("http", "https"));
    return new QemuMachine({
      spec,
      directory,
      power,
      volatile,
      etcdUrl: apiOf(ETCD_CLIENT_PORT),
      fleetUrl: apiOf(FLEET_PORT),
      urlOf,
      bootTimeoutMs: BOOT_TIMEOUT_MS[this.#acceleration] * (options.hostSlowness ?? 1),
      onEvent: options.onEvent,
    });
  }

  async partition(groups: readonly (readonly string[])[]): Promise<void> {
    const names = this.#machines.map((machine) => machine.spec.name);
    this.#hub.partition(completeGroups(names, groups));
  }

  async heal(): Promise<void> {
    this.#hub.heal();
  }

  /** Delays or drops frames from one machine to another; `{}` removes the faults. */
  setFaults(from: string, to: string, faults: LinkFaults): void {
    this.#hub.setFaults(from, to, faults);
  }

  serviceAddress(name: string): ServiceAddress {
    return serviceAddress(this.#options.services ?? {}, name);
  }

  async collect(directory: string): Promise<void> {
    await mkdir(directory, { recursive: true });
    const skip = /\.(sock|raw|fd)$|\/kernels$/;
    await cp(this.#directory, directory, { recursive: true, filter: (source) => !skip.test(source) });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#machines.map((machine) => machine.kill()));
    await Promise.all(this.#disks.map((disk) => disk[Symbol.asyncDispose]()));
    this.#disks.length = 0;
    await this.#hub[Symbol.asyncDispose]();
    await this.#network?.[Symbol.asyncDispose]();
    if (this.#options.directory === undefined && this.#directory !== "") {
      await rm(this.#directory, { recursive: true, force: true });
    }
    const { image } = this.#options;
    if (typeof image !== "string") await image[Symbol.asyncDispose]();
  }
}

/** Options of {@link createQemuProvider}. */
export interface CreateQemuProviderOptions extends Omit<QemuProviderOptions, "image">, ImageOptions {}

/** Creates a provider of VMs from the repository's current image. Builds the image first if its inputs have changed. */
export async function createQemuProvider(options: CreateQemuProviderOptions = {}): Promise<QemuProvider> {
  const problem = whyNotQemu();
  if (problem !== undefined) throw new ProviderUnavailableError(problem);
  return new QemuProvider({ ...options, image: await takeImage(options) });
}

interface Prepared {
  readonly node: NodeAddress;
  readonly nodes: readonly NodeAddress[];
  readonly index: number;
  readonly network: HostNetwork;
  readonly fallback: { readonly kernel: string; readonly initramfs: string } | undefined;
}

async function whyNotImage(disk: string): Promise<string | undefined> {
  if (await pathExists(disk)) return undefined;
  return `there is no image at ${disk}: run osctl build (as root, on Debian)`;
}

function defaultCpus(acceleration: Acceleration, machines: number): number {
  return acceleration === "tcg" && machines * 2 > availableParallelism() ? 1 : 2;
}
