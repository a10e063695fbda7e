import { dirname } from "node:path";
import { type MachineProvider, type MachineSpec, serviceAddress } from "@keelson/cluster";
import {
  createQemuProvider,
  followUpdates,
  probeAcceleration,
  type QemuMachine,
  QemuProvider,
  type QemuProviderOptions,
  whyNotQemu,
  whyNotServices,
} from "@keelson/cluster/qemu";
import {
  defaultCacheDir,
  ensureImage,
  findProgram,
  imagePaths,
  type PinnedImage,
  Releases,
  stderrProgress,
  whyNotBuild,
} from "@keelson/image-builder";
import { createLogger, SystemClock } from "@keelson/log";
import { UpdateServer } from "@keelson/update/server";
import { makeWebImage, WEB_IMAGE, WEB_PORT } from "./demo.ts";
import { createMtlsCluster } from "./mtls.ts";
import { REPOSITORY, releasesDirectory } from "./repository.ts";

export interface VmsOptions {
  /** Directory of the machines, below that of the cluster. */
  readonly directory: string;
  /** The machines can pull the demo's container from a registry. */
  readonly demo: boolean;
  readonly machines: number;
  /** Every port of the machines needs a certificate. */
  readonly mtls: boolean;
  readonly signal: AbortSignal;
  readonly print: (text: string) => void;
}

/**
 * Creates VMs of the repository's current image, and an update server in this process with that version, signed by a key of the
 * cluster. Without an update server the reason is printed.
 */
export async function createVms(options: VmsOptions): Promise<MachineProvider> {
  const { directory, demo, signal } = options;
  const problem = whyNotQemu() ?? whyNotBuild() ?? whyNotServices();
  if (problem !== undefined) {
    options.print(`machines will not update themselves${options.mtls ? ", and are open" : ""}: ${problem}`);
    return await createQemuProvider({ directory, signal, settings: "ignition" });
  }
  await using parts = new AsyncDisposableStack();
  const image = parts.use(await ensureImage({ repository: REPOSITORY, progress: stderrProgress, signal }));
  const releases = await Releases.create(releasesDirectory(dirname(directory)));
  const logger = createLogger({ component: "update-server", level: "error" });
  const server = await UpdateServer.start({ root: releases.root, port: 0, clock: new SystemClock(), logger });
  parts.use(server);
  const services: Record<string, number> = { updates: Number(new URL(server.url).port) };
  if (demo) {
    const { ImageServer } = await import("@keelson/images/serve");
    const images = new Map([[WEB_IMAGE, await makeWebImage(image.directory)]]);
    const registry = parts.use(await ImageServer.start({ images }));
    services["registry"] = registry.port;
  }
  const kernel = imagePaths(image.directory).kernel;
  const acceleration = await probeAcceleration(findProgram("qemu-system-x86_64") ?? "qemu-system-x86_64", kernel);
  const follow = { server: serviceAddress(services, "updates"), publicKey: releases.publicKey, acceleration };
  const vms: QemuProviderOptions = {
    directory,
    settings: "ignition",
    mtls: options.mtls ? parts.use(await createMtlsCluster({ ...options, directory: dirname(directory) })) : undefined,
    image: image.directory,
    acceleration,
    config: followUpdates(follow),
    services,
    ports: [WEB_PORT],
  };
  return new FollowingVms(vms, { image, releases, parts: parts.move() });
}

interface Followed {
  readonly image: PinnedImage;
  readonly releases: Releases;
  /** Stopped together with the machines. */
  readonly parts: AsyncDisposableStack;
}

class FollowingVms extends QemuProvider {
  readonly #followed: Followed;

  constructor(options: QemuProviderOptions, followed: Followed) {
    super(options);
    this.#followed = followed;
  }

  /** Publishes the version of the machines while they boot. */
  override async start(specs: readonly MachineSpec[], options: { signal?: AbortSignal } = {}): Promise<QemuMachine[]> {
    const { image, releases } = this.#followed;
    const source = { repository: REPOSITORY, cacheDir: defaultCacheDir(), signal: options.signal };
    const [machines, published] = await Promise.allSettled([
      super.start(specs, options),
      releases.publishBuilt(image.directory, source),
    ]);
    if (machines.status === "rejected") throw machines.reason;
    if (published.status === "rejected") throw published.reason;
    return [...machines.value];
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    await super[Symbol.asyncDispose]();
    await this.#followed.parts[Symbol.asyncDispose]();
  }
}
