import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, rm, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { ClusterNetwork, type Machine, openServices, type Services } from "@keelson/cluster";
import { ContainerMachine } from "@keelson/cluster/container";
import { probeAcceleration } from "@keelson/cluster/qemu";
import { run } from "@keelson/host/command";
import { ensureImage } from "@keelson/image-builder";
import { hostSlowness, scaled } from "@keelson/testkit";
import { Lan } from "./lan.ts";
import { type LanMachineOptions, prepareLanMachine } from "./lan-machine.ts";
import { ROOT } from "./tools.ts";

/** Makes machines from the image and a configuration, in a network that the host reaches. */
export interface Hypervisor extends AsyncDisposable {
  /** Time for a machine to do something. */
  readonly patienceMs: number;
  addressOf(name: string): string;
  /** Returns a machine that is switched off. */
  prepare(name: string, directory: string, config: string): Promise<Machine>;
}

/** Returns an entry of `storage.files`. */
export function fileEntry(path: string, ...lines: readonly string[]): string {
  return `    - path: ${path}\n      contents:\n        inline: |\n${lines.map((line) => `          ${line}\n`).join("")}`;
}

/** Returns the file of a machine of a cluster without mTLS, as in docs/reference/manual-setup.md. */
export function plainMachine(name: string, all: readonly string[], hypervisor: Hypervisor): string {
  const urlOf = (port: number, one = name) => `http://${hypervisor.addressOf(one)}:${port}`;
  const etcd = [
    `ETCD_NAME=${name}`,
    `ETCD_INITIAL_CLUSTER=${all.map((one) => `${one}=${urlOf(2380, one)}`).join()}`,
    `ETCD_INITIAL_ADVERTISE_PEER_URLS=${urlOf(2380)}`,
    `ETCD_LISTEN_PEER_URLS=${urlOf(2380)}`,
    `ETCD_LISTEN_CLIENT_URLS=http://127.0.0.1:2379,${urlOf(2379)}`,
    `ETCD_ADVERTISE_CLIENT_URLS=${urlOf(2379)}`,
  ];
  const fleet = [
    `FLEET_PUBLIC_IP=${hypervisor.addressOf(name)}`,
    `FLEET_LISTEN=unix:///run/fleet.sock,${urlOf(49153)}`,
  ];
  const files = [
    fileEntry("/etc/hostname", name),
    fileEntry("/etc/keelson/etcd.env", ...etcd),
    fileEntry("/etc/keelson/fleet.env", ...fleet),
  ];
  return `variant: keelson\nversion: 1.0.0\nstorage:\n  files:\n${files.join("")}`;
}

/** Machines as containers with the image's systemd. They have no first boot, so the files of their configuration are written before it. */
export class Containers implements Hypervisor {
  readonly patienceMs = 120_000;
  readonly #parts: AsyncDisposableStack;
  readonly #network: ClusterNetwork;
  /** The root file system of the current version. */
  readonly rootfs: string;
  readonly #links = new Map<string, string>();
  /** A clone of an earlier release with its image, if new machines have that version. */
  earlier: string | undefined;
  /** The size of a file system of its own for each new machine, such as `2G`. Default: the machines share the disk of the host. */
  diskSize: string | undefined;

  private constructor(parts: AsyncDisposableStack, network: ClusterNetwork, rootfs: string) {
    this.#parts = parts;
    this.#network = network;
    this.rootfs = rootfs;
  }

  /** Machines reach `services` of the host's loopback at their `serviceAddress`. */
  static async create(names: readonly string[], services?: Services): Promise<Containers> {
    await using parts = new AsyncDisposableStack();
    const image = parts.use(await ensureImage({ repository: ROOT }));
    const network = parts.use(await ClusterNetwork.create(names, "veth"));
    if (services !== undefined) parts.use(await openServices(network, services));
    return new Containers(parts.move(), network, join(image.directory, "rootfs"));
  }

  /** Makes containers in a network that belongs to somebody else. */
  static async within(network: ClusterNetwork): Promise<Containers> {
    const parts = new AsyncDisposableStack();
    const image = parts.use(await ensureImage({ repository: ROOT }));
    return new Containers(parts, network, join(image.directory, "rootfs"));
  }

  addressOf(name: string): string {
    return this.#planOf(name).hostAddress;
  }

  netnsOf(name: string): string {
    return this.#planOf(name).netns;
  }

  /** Returns the address of a machine on eth0, which the host does not reach. */
  privateAddressOf(name: string): string {
    return this.#planOf(name).peerAddress;
  }

  /** Pulls the cable of a machine, or plugs it in. Others notice nothing but silence. */
  async setCable(name: string, isPlugged: boolean): Promise<void> {
    const { hub, machines } = this.#network.plan;
    await run(["ip", "-n", hub, "link", "set", `h${machines.indexOf(this.#planOf(name))}`, isPlugged ? "up" : "down"]);
  }

  /** Changes the addresses of a machine's card: `add` or `del`. */
  async changeAddress(name: string, verb: "add" | "del", address: string, card = "eth1"): Promise<void> {
    const { netns } = this.#planOf(name);
    await run(["ip", "netns", "exec", netns, "sysctl", "-qw", `net.ipv4.conf.${card}.promote_secondaries=1`]);
    await run(["ip", "-n", netns, "address", verb, `${address}/24`, "dev", card]);
  }

  async prepare(name: string, directory: string, config: string): Promise<Machine> {
    const network = this.#planOf(name);
    const [upper, rootfs] = [join(directory, "disk/upper"), join(directory, "rootfs")];
    if (this.diskSize !== undefined) await this.#mountDisk(join(directory, "disk"), this.diskSize);
    await mkdir(upper, { recursive: true });
    await symlink(this.rootfsOf(this.earlier), rootfs);
    this.#links.set(name, rootfs);
    await writeFile(join(directory, "config"), config);
    // The first release with mTLS is also the first with this program.
    const ignition = [this.earlier ?? ROOT, ROOT].map((clone) => join(clone, "bin/ignition")).find(existsSync) ?? "";
    await run([ignition, "apply", "--stage", "files", "--root", upper, "--config", join(directory, "config")], {
      timeoutMs: scaled(120_000),
    });
    const urlOf = (port: number) => `http://${network.hostAddress}:${port}`;
    const spec = { name, machineId: randomBytes(16).toString("hex"), metadata: {} };
    return new ContainerMachine({
      hostSlowness: hostSlowness(),
      spec,
      directory,
      rootfs,
      network,
      etcdUrl: urlOf(2379),
      fleetUrl: urlOf(49153),
      urlOf,
      etc: {},
    });
  }

  /** Gives a machine the current version from its next boot on, or that of a clone. */
  async update(name: string, clone?: string): Promise<void> {
    const link = this.#links.get(name) ?? "";
    await rm(link);
    await symlink(this.rootfsOf(clone), link);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#parts.disposeAsync();
  }

  /** Returns the root file system of the current version, or of a clone. */
  rootfsOf(clone: string | undefined): string {
    return clone === undefined ? this.rootfs : join(clone, "out/image/rootfs");
  }

  async #mountDisk(path: string, size: string): Promise<void> {
    const script = 'mkdir "$0"; truncate -s "$1" "$0.img"; mkfs.ext4 -q "$0.img"; mount -o loop "$0.img" "$0"';
    await run(["sh", "-ec", script, path, size]);
    this.#parts.defer(async () => {
      await run(["umount", "--lazy", path]);
    });
  }

  #planOf(name: string) {
    const found = this.#network.plan.machines.find((machine) => machine.name === name);
    if (found === undefined) throw new Error(`no machine ${name} in the network`);
    return found;
  }
}

/** Virtual machines in a network with DHCP. Each finds its configuration on a disc called cidata. */
export class Vms implements Hypervisor {
  readonly patienceMs = 600_000;
  readonly lan: Lan;
  readonly #image: string;
  /** Returns the time of a machine's hardware clock at power-on. */
  clockOf = (_name: string): Date => new Date();
  /** Returns further arguments of a machine's QEMU at power-on. */
  argumentsOf = (_name: string): readonly string[] => [];

  /** Makes a machine that is switched off. */
  make: (options: LanMachineOptions) => Promise<Machine> = prepareLanMachine;

  /** The machines that are containers, because the host cannot emulate them all. */
  readonly containerNames: readonly string[];
  #containers: Promise<Containers> | undefined;

  private constructor(lan: Lan, image: string, containerNames: readonly string[]) {
    this.containerNames = containerNames;
    this.lan = lan;
    this.#image = image;
  }

  /** @param image directory of `osctl build` */
  static async create(
    names: readonly string[],
    image: string,
    services: Services,
    containers: readonly string[] = [],
  ): Promise<Vms> {
    return new Vms(await Lan.create(names, services, containers), image, containers);
  }

  addressOf(name: string): string {
    return this.lan.cardOf(name).address;
  }

  async prepare(name: string, directory: string, config: string): Promise<Machine> {
    if (this.containerNames.includes(name)) {
      this.#containers ??= Containers.within(this.lan.network);
      return await (await this.#containers).prepare(name, directory, config);
    }
    const acceleration = await probeAcceleration("qemu-system-x86_64", join(this.#image, "vmlinuz"));
    return await this.make({
      name,
      lan: this.lan,
      image: this.#image,
      directory,
      acceleration,
      config,
      clock: () => this.clockOf(name),
      qemuArguments: () => this.argumentsOf(name),
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await using _ = this.lan;
    await (await this.#containers)?.[Symbol.asyncDispose]();
  }
}
