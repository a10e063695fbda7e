import { cp, mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathExists } from "@keelson/host/optional";
import type { PinnedImage } from "@keelson/image-builder";
import { systemdContainerProblem } from "@keelson/linux";
import { ClusterError, type MachineSpec, ProviderUnavailableError } from "@keelson/vm";
import { completeGroups } from "../groups.ts";
import { directoryOf, type ImageOptions, takeImage } from "../image.ts";
import { ClusterNetwork } from "../network/network.ts";
import { ETCD_CLIENT_PORT, etcdEnv, FLEET_PORT, fleetEnv } from "../node-config.ts";
import type { MachineProvider } from "../port.ts";
import { checkServices, openServices, type ServiceAddress, type Services, serviceAddress } from "../services/open.ts";
import { checkSpecs } from "../spec.ts";
import { ContainerMachine } from "./machine.ts";

/** Options of {@link ContainerProvider}. */
export interface ContainerProviderOptions {
  /** An image of `osctl build`: pinned, to be released with the provider, or a directory that does not change while machines run. */
  readonly image: PinnedImage | string;
  /** Directory for the machines and their disks, which is kept. Default: a temporary directory that is removed at the end. */
  readonly directory?: string;
  /** Services of the host to offer to machines. */
  readonly services?: Services;
  /** Multiplies the timeout of a boot, for a slow or busy host. Default 1. */
  readonly hostSlowness?: number | undefined;
}

/** Returns the reason why this host cannot run containers, or undefined if it can. */
export function whyNotContainer(): string | undefined {
  return systemdContainerProblem();
}

/** Provides machines as containers with systemd from the OS image, each in its own network namespace. */
export class ContainerProvider implements MachineProvider {
  readonly kind = "container";
  readonly slowness = 2;
  readonly supports = { reboot: true, volatileCache: false };
  readonly #options: ContainerProviderOptions;
  #directory = "";
  #network: ClusterNetwork | undefined;
  #services: AsyncDisposable | undefined;
  #machines: ContainerMachine[] = [];

  constructor(options: ContainerProviderOptions) {
    this.#options = options;
  }

  /** Host PIDs of the machines' PID 1s. Killing one ends its container. */
  get pids(): number[] {
    return this.#machines.flatMap((machine) => machine.pid ?? []);
  }

  async start(
    specs: readonly MachineSpec[],
    options: { signal?: AbortSignal } = {},
  ): Promise<readonly ContainerMachine[]> {
    checkSpecs(specs);
    checkServices(this.#options.services ?? {});
    if (this.#machines.length > 0) throw new ClusterError("this provider has started its machines already");
    const problem = whyNotContainer();
    if (problem !== undefined) throw new ProviderUnavailableError(problem);
    const image = directoryOf(this.#options.image);
    const rootfs = join(image, "rootfs");
    if (!(await pathExists(rootfs))) {
      throw new ProviderUnavailableError(`there is no image in ${image}: run osctl build (as root, on Debian)`);
    }
    this.#directory = this.#options.directory ?? (await mkdtemp(join(tmpdir(), "keelson-ct-")));
    await mkdir(this.#directory, { recursive: true, mode: 0o700 });
    const network = await ClusterNetwork.create(
      specs.map((spec) => spec.name),
      "veth",
    );
    this.#network = network;
    this.#services = await openServices(network, this.#options.services ?? {});
    const nodes = specs.map((spec, i) => {
      const own = network.plan.machines[i];
      if (own === undefined) throw new ClusterError(`no network for ${spec.name}`);
      return { spec, network: own, peerAddress: own.peerAddress, hostAddress: own.hostAddress };
    });
    for (const node of nodes) {
      const directory = join(this.#directory, node.spec.name);
      await mkdir(directory, { recursive: true });
      this.#machines.push(
        new ContainerMachine({
          spec: node.spec,
          directory,
          rootfs,
          hostSlowness: this.#options.hostSlowness,
          network: node.network,
          etcdUrl: `http://${node.hostAddress}:${ETCD_CLIENT_PORT}`,
          fleetUrl: `http://${node.hostAddress}:${FLEET_PORT}`,
          urlOf: (port) => `http://${node.hostAddress}:${port}`,
          etc: {
            "keelson/etcd.env": etcdEnv(node, nodes),
            "keelson/fleet.env": fleetEnv(node, nodes),
          },
        }),
      );
    }
    await Promise.all(this.#machines.map((machine) => machine.boot(options.signal)));
    return this.#machines;
  }

  async partition(groups: readonly (readonly string[])[]): Promise<void> {
    const names = this.#machines.map((machine) => machine.spec.name);
    await this.#network?.partition(completeGroups(names, groups));
  }

  async heal(): Promise<void> {
    await this.#network?.heal();
  }

  serviceAddress(name: string): ServiceAddress {
    return serviceAddress(this.#options.services ?? {}, name);
  }

  async collect(directory: string): Promise<void> {
    await mkdir(directory, { recursive: true });
    for (const { spec } of this.#machines) {
      const machine = join(this.#directory, spec.name);
      const target = join(directory, spec.name);
      await cp(join(machine, "console.log"), join(target, "console.log"));
      await cp(join(machine, "host"), target, { recursive: true });
      await cp(join(machine, "disk/upper/etc/keelson"), join(target, "etc"), { recursive: true });
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#machines.map((machine) => machine.kill()));
    await this.#services?.[Symbol.asyncDispose]();
    await this.#network?.[Symbol.asyncDispose]();
    if (this.#options.directory === undefined && this.#directory !== "") {
      await rm(this.#directory, { recursive: true, force: true });
    }
    const { image } = this.#options;
    if (typeof image !== "string") await image[Symbol.asyncDispose]();
  }
}

/** Options of {@link createContainerProvider}. */
export interface CreateContainerProviderOptions extends Omit<ContainerProviderOptions, "image">, ImageOptions {}

/** Creates a provider of containers from the repository's current image. Builds the image first if its inputs have changed. */
export async function createContainerProvider(
  options: CreateContainerProviderOptions = {},
): Promise<ContainerProvider> {
  const problem = whyNotContainer();
  if (problem !== undefined) throw new ProviderUnavailableError(problem);
  return new ContainerProvider({ ...options, image: await takeImage(options) });
}
