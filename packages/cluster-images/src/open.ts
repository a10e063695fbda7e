import { ApiError, type ApiRequest } from "@keelson/fleet";
import { replaceFile } from "@keelson/host/files";
import { pathExists } from "@keelson/host/optional";
import { type ClusterSources, isPushed } from "@keelson/images/cluster-sources";
import type { Parts } from "@keelson/service-records";
import { reconcileLoop } from "@keelson/service-records";
import { type ImageConfig, ServiceError } from "@keelson/service-records/schemas";
import { formatErrorChain } from "@keelson/types";
import type { BackedUpImages } from "@keelson/volumes";
import { listImageServers, listPullSources } from "./core/placement.ts";
import { listRetainedImages, listScheduledImages } from "./core/retained.ts";
import type { ImageKeeper, KeeperOptions } from "./keeper.ts";
import type { PushRelay } from "./push-relay.ts";
import type { ImageReceiver } from "./receiver.ts";

/** Minimum time between two rounds, which a busy cluster would otherwise cause a hundred times a second. */
const PAUSE_MS = 500;

export interface ClusterImagesOptions extends KeeperOptions, Pick<Parts, "hasEngine" | "loops"> {
  /** The file from which rkt learns where the images are. */
  readonly sourcesFile: string;
}

/** This machine's part in the cluster's image store. Every machine pulls from the store, and servers also keep images. */
export class ClusterImages {
  readonly #options: ClusterImagesOptions;
  #keeper: Promise<ImageKeeper> | undefined;
  #writing = Promise.resolve();
  #written = "";

  constructor(options: ClusterImagesOptions) {
    this.#options = options;
  }

  /** Tells rkt which servers have this machine's images. It never rejects, because rkt can still use the registry. */
  publishSources(): Promise<void> {
    this.#writing = this.#writing
      .then(() => this.#writeSources())
      .catch((error: unknown) =>
        this.#options.logger.warn("the sources of images were not saved", { error: formatErrorChain(error) }),
      );
    return this.#writing;
  }

  /** Answers a request of the OCI distribution API. @throws ApiError */
  async serve({ raw, response, rights, callerMachineId }: ApiRequest): Promise<void> {
    const { view, hasEngine } = this.#options;
    // A client that may submit units could also run any image and read it.
    const readsAll = rights("unit-write") === undefined;
    if (!readsAll && callerMachineId === undefined)
      throw new ApiError(403, "only admins and machines of the cluster may read its images");
    if (!hasEngine) throw new ApiError(404, "only servers store images");
    const keeper = await this.#openKeeper();
    await keeper.serve(raw, response, () =>
      readsAll ? keeper.retained.keys() : listScheduledImages(view, callerMachineId ?? "").map(({ name }) => name),
    );
  }

  /** Returns the part that receives pushed images. @throws ServiceError on a worker */
  async openReceiver(): Promise<ImageReceiver> {
    if (!this.#options.hasEngine) throw new ServiceError("only servers store images: connect to a server");
    return (await this.#openKeeper()).receiver;
  }

  /** Reads the configuration of an image from its registry. Returns undefined if that fails, and on a worker. */
  async readConfig(image: string): Promise<ImageConfig | undefined> {
    return this.#options.hasEngine ? await (await this.#openKeeper()).readConfig(image) : undefined;
  }

  /** Returns the part that passes a push on to another server. */
  async openRelay(): Promise<PushRelay> {
    return new (await import("./push-relay.ts")).PushRelay(this.#options);
  }

  /** Returns this server's copies of the pushed images. */
  async listForBackup(): Promise<BackedUpImages | undefined> {
    const names = [...listRetainedImages(this.#options.view).keys()].filter(isPushed);
    return names.length === 0 ? undefined : (await this.openReceiver()).describe(names);
  }

  async run(signal: AbortSignal): Promise<void> {
    const { view, hasEngine, directory } = this.#options;
    // A former server still has to delete its copies.
    const isKeeping = async () =>
      this.#keeper !== undefined || (hasEngine && listRetainedImages(view).size > 0) || (await pathExists(directory));
    const round = async () => {
      await this.publishSources();
      if (await isKeeping()) await (await this.#openKeeper()).reconcile();
      return 5_000;
    };
    await reconcileLoop(this.#options, "upkeep of the cluster's images", signal, round, { restMs: PAUSE_MS });
    // After a change of settings, the next keeper opens the same directory.
    await Promise.allSettled([this.#keeper?.then((keeper) => keeper.settle())]);
  }

  /** Loads the keeper's code on demand, since workers and clusters without containers do not need it. */
  #openKeeper(): Promise<ImageKeeper> {
    this.#keeper ??= import("./keeper.ts")
      .then(({ ImageKeeper }) => ImageKeeper.open(this.#options))
      .catch((error: unknown) => {
        this.#keeper = undefined;
        throw error;
      });
    return this.#keeper;
  }

  async #writeSources(): Promise<void> {
    const { view, machineId, tls, sourcesFile } = this.#options;
    const servers = listImageServers(view);
    const images = Object.fromEntries(
      listScheduledImages(view, machineId).map(({ name, id }) => [name, listPullSources(servers, id, machineId)]),
    );
    const text = JSON.stringify({ tls, images } satisfies ClusterSources);
    if (text !== this.#written) await replaceFile(sourcesFile, text, { mode: 0o600, durable: false });
    this.#written = text;
  }
}
