import type { IncomingMessage, ServerResponse } from "node:http";
import { dirname, join } from "node:path";
import { IMAGES_STATE } from "@keelson/fleet/internal";
import { describeShortage, measureDisk } from "@keelson/host/disk-pressure";
import { pathExists } from "@keelson/host/optional";
import { BlobStore, copyImage, readRegistryConfig, serveDistribution } from "@keelson/images/cluster";
import { type ClusterTls, isPushed } from "@keelson/images/cluster-sources";
import { type Descriptor, normalisePlatform } from "@keelson/oci";
import type { Parts } from "@keelson/service-records";
import { readRevision, readSavedService } from "@keelson/service-records";
import type { ImageReport } from "@keelson/service-records/schemas";
import { type ImageConfig, REGISTRY_AUTH } from "@keelson/service-records/schemas";
import { formatErrorChain } from "@keelson/types";
import { describeForRecord } from "./core/config.ts";
import { shortenImage } from "./core/health.ts";
import { decideDuty, type ImageServer, listCopySources, listHolders, listImageServers } from "./core/placement.ts";
import { isNeeded, listRetainedImages, type RetainedImage } from "./core/retained.ts";
import { ImageReceiver } from "./receiver.ts";

export interface KeeperOptions extends Pick<Parts, "view" | "registry" | "machineId" | "clock" | "logger" | "signal"> {
  readonly agent: Pick<Parts["agent"], "publishState" | "isReady">;
  readonly contents: Pick<Parts["contents"], "read">;
  readonly directory: string;
  readonly tls: ClusterTls | undefined;
}

/** Time for a server to come back before another one takes over its copies. */
const TAKEOVER_MS = 15_000;
/** Time for which an unused copy stays. */
const GRACE_MS = 600_000;
/** Time for which an action is reported. If it stayed, it would become an event again whenever this server regains its lease. */
const ACTION_MS = 60_000;
/** Time for a registry to return the configuration of an image. The client of the deploy waits for 10 seconds. */
const CONFIG_MS = 5_000;
const SCRUB_MS = 86_400_000;
const [RETRY_MS_MIN, RETRY_MS_MAX] = [10_000, 3_600_000];
/** Maximum number of downloads that run although no machine waits for them. */
const BACKGROUND_MAX = 3;
/** Maximum number of failure messages, and of actions, in a report. */
const MESSAGES_MAX = 20;
/**
 * Free space, in multiples of the amount at which disk pressure begins. A download must leave `needed` free, or `older` for the image of an older
 * revision. Those images are evicted below `evict`, so they make room for needed ones, and are not downloaded again right away. A pushed image
 * has no other source, and may be the fix for a full disk, so it is only refused well after the pressure has been reported.
 */
const HEADROOM = { pushed: 0.5, needed: 1, evict: 2, older: 3 } as const;

interface Failure {
  readonly message: string;
  readonly count: number;
  readonly retryMs: number;
  /** See `ImageKeeper.#describeInputs`. */
  readonly inputs: string;
}

/** Keeps a server's copies of the cluster's images: downloads, serves, verifies and deletes them. Its maps are by the images' full names. */
export class ImageKeeper {
  readonly receiver: ImageReceiver;
  readonly #options: KeeperOptions;
  readonly #store: BlobStore;
  readonly #downloads = new Map<string, { readonly stop: AbortController; readonly done: Promise<void> }>();
  readonly #failures = new Map<string, Failure>();
  /** The `deployedMs` of images with `Pull=never`. */
  readonly #neverPulled = new Map<string, number>();
  /** When the preferred servers were last seen to have all copies of an image. */
  readonly #coveredMs = new Map<string, number>();
  readonly #unusedSinceMs = new Map<string, number>();
  /** Blobs that wait for their verification, by digest. */
  readonly #unverified = new Map<string, Descriptor>();
  #verifying: Promise<void> | undefined;
  #sweeping: Promise<unknown> | undefined;
  #sweepMs: number;
  #scrubMs: number;
  #actions: ImageReport["actions"] = [];
  #published = "";
  #pushes = 0;
  #cluster:
    | { revision: number; retained: Map<string, RetainedImage>; servers: ImageServer[]; architectures: string[] }
    | undefined;

  private constructor(options: KeeperOptions, store: BlobStore) {
    this.#options = options;
    this.#store = store;
    this.receiver = new ImageReceiver(store, join(options.directory, "uploads"), {
      findShortage: (bytes) => this.#findShortage(HEADROOM.pushed, bytes),
      add: (name, work) => this.#addPushed(name, work),
    });
    this.#sweepMs = options.clock.monotonicMs() + GRACE_MS;
    this.#scrubMs = options.clock.monotonicMs() + SCRUB_MS;
  }

  static async open(options: KeeperOptions): Promise<ImageKeeper> {
    return new ImageKeeper(options, await BlobStore.open(options.directory));
  }

  get retained(): ReadonlyMap<string, RetainedImage> {
    return this.#readCluster().retained;
  }

  /** Answers a request of a client that may read some images. */
  serve(request: IncomingMessage, response: ServerResponse, listReadable: () => Iterable<string>): Promise<void> {
    const download = (name: string) => this.#startDownload(name);
    const onSent = (blob: Descriptor) => this.#queueVerification(blob);
    return serveDistribution({ store: this.#store, listReadable, download, onSent }, request, response);
  }

  /** Reads the configuration of an image from its registry. Returns undefined if that fails. */
  async readConfig(image: string): Promise<ImageConfig | undefined> {
    const { architectures } = this.#readCluster();
    const signal = AbortSignal.any([this.#options.signal, AbortSignal.timeout(CONFIG_MS)]);
    try {
      const config = await readRegistryConfig({ image, architectures, signal, readAuth: () => this.#readAuth() });
      return config && describeForRecord(config);
    } catch (error) {
      this.#options.logger.warn("the configuration of an image was not read", {
        image,
        error: formatErrorChain(error),
      });
      return undefined;
    }
  }

  /** Starts what is due, without waiting for downloads. */
  async reconcile(): Promise<void> {
    const { agent, registry, clock } = this.#options;
    if (!agent.isReady || registry.revision === 0) return;
    const { retained } = this.#readCluster();
    const nowMs = clock.monotonicMs();
    for (const [name, { stop }] of this.#downloads) if (!retained.has(name)) stop.abort();
    for (const map of [this.#failures, this.#neverPulled, this.#coveredMs])
      for (const name of map.keys()) if (!retained.has(name)) map.delete(name);
    await this.#collect();
    await this.receiver.expire(clock.wallMs());
    for (const image of retained.values()) {
      const { name } = image;
      const duty = this.#decideDuty(image);
      if (duty === "drop") {
        this.#coveredMs.set(name, nowMs);
        this.#failures.delete(name);
      }
      const isDue = duty === "keep" && nowMs >= (this.#coveredMs.get(name) ?? -Infinity) + TAKEOVER_MS;
      // Old images whose registry hangs must not delay the needed ones.
      const downloadsMax = isNeeded(image) ? BACKGROUND_MAX : 1;
      if (isDue && this.#downloads.size < downloadsMax) this.#startDownload(name);
    }
    if (nowMs >= this.#scrubMs) {
      this.#scrubMs = nowMs + SCRUB_MS;
      for (const blob of this.#store.listBlobs()) this.#queueVerification(blob);
    }
    this.#publish();
  }

  /** Waits for the running downloads and verifications. */
  async settle(): Promise<void> {
    for (const { done } of this.#downloads.values()) await done;
    await this.#verifying;
  }

  /** Every server keeps the pushed images. They have no other home, and a client must find their layers at whichever server it reaches. */
  #decideDuty({ id, name }: RetainedImage): ReturnType<typeof decideDuty> {
    const { machineId } = this.#options;
    const { servers } = this.#readCluster();
    const isServer = servers.some((server) => server.machineId === machineId);
    return isServer && isPushed(name) ? "keep" : decideDuty(servers, id, machineId);
  }

  /** Adds a pushed image to the store while no blob is being deleted. */
  async #addPushed(name: string, work: () => Promise<void>): Promise<void> {
    this.#pushes++;
    try {
      await this.#sweeping;
      await work();
      // Its record in etcd follows in a moment.
      this.#unusedSinceMs.set(name, this.#options.clock.monotonicMs() + ACTION_MS);
    } finally {
      this.#pushes--;
    }
  }

  #readCluster() {
    const { view, registry } = this.#options;
    if (this.#cluster?.revision === registry.revision) return this.#cluster;
    const own = normalisePlatform({ os: "linux", architecture: process.arch }).architecture;
    const reported = [...view.all("proxy").values()].flatMap(({ architecture }) => architecture ?? []);
    this.#cluster = {
      revision: registry.revision,
      retained: listRetainedImages(view),
      servers: listImageServers(view),
      architectures: [...new Set([own, ...reported])],
    };
    return this.#cluster;
  }

  /** Starts a download, unless the copy is up to date or the last failure is recent. Reports whether one is running. */
  #startDownload(name: string): boolean {
    const { clock, signal } = this.#options;
    if (this.#downloads.has(name)) return true;
    const [image, failure] = [this.retained.get(name), this.#failures.get(name)];
    if (image === undefined || signal.aborted || this.#isUpToDate(image)) return false;
    if (isPushed(name) && listHolders(this.#readCluster().servers, image.id).length === 0) return false;
    const inputs = this.#describeInputs(image);
    if (failure?.inputs === inputs && clock.monotonicMs() < failure.retryMs) return false;
    const stop = new AbortController();
    const both = AbortSignal.any([stop.signal, signal]);
    const done = this.#download(image, both)
      .catch((error: unknown) => (both.aborted ? undefined : this.#noteFailure(name, inputs, error)))
      .finally(() => {
        this.#downloads.delete(name);
        // The layers of a failed download stay for the next attempt.
        this.#sweepMs = Math.min(this.#sweepMs, clock.monotonicMs() + GRACE_MS);
        if (!signal.aborted) this.#publish();
      });
    this.#downloads.set(name, { stop, done });
    return true;
  }

  #isUpToDate({ name, deployedMs }: RetainedImage): boolean {
    if (this.#neverPulled.get(name) === deployedMs) return true;
    const copy = this.#store.copies.get(name);
    if (copy !== undefined && isPushed(name)) return true;
    if (copy === undefined || (!name.includes("@") && copy.deployedMs < deployedMs)) return false;
    return this.#readCluster().architectures.every((one) => copy.architectures.includes(one));
  }

  /** Returns a text that changes when a failed download is worth repeating at once. */
  #describeInputs({ id, deployedMs }: RetainedImage): string {
    const holders = listHolders(this.#readCluster().servers, id).map(({ machineId }) => machineId);
    return [deployedMs, this.#options.view.get("secret", REGISTRY_AUTH)?.content, ...holders].join();
  }

  async #download(retained: RetainedImage, signal: AbortSignal): Promise<void> {
    const { view, registry, machineId, tls, logger } = this.#options;
    const { id, name, image, deployedMs, savedFile } = retained;
    if (!name.includes("@")) {
      const { options } =
        savedFile === undefined
          ? await readRevision(registry.store, view, retained.service, retained.revision)
          : await readSavedService(registry.store, view, savedFile);
      if (options.some(({ value }) => value.includes(" --pull-policy=never"))) {
        this.#neverPulled.set(name, deployedMs);
        return void this.#failures.delete(name);
      }
    }
    await this.#sweeping;
    const { servers, architectures } = this.#readCluster();
    const kind = !isNeeded(retained) ? "older" : isPushed(name) ? "pushed" : "needed";
    await copyImage(this.#store, {
      image,
      deployedMs,
      // The only machine of some architecture may just be rebooting.
      architectures: [...new Set([...architectures, ...(this.#store.copies.get(name)?.architectures ?? [])])],
      servers: isPushed(name)
        ? listHolders(servers, id).map(({ url }) => url)
        : listCopySources(servers, id, machineId),
      tls,
      signal,
      readAuth: () => this.#readAuth(),
      hasRoom: async (bytes) => (await this.#findShortage(HEADROOM[kind], bytes)) === undefined,
      onWarning: (text) => logger.warn(text, { image: name }),
    });
    this.#failures.delete(name);
    logger.info("stored an image for the cluster", { image: name });
    if (this.#coveredMs.delete(name))
      this.#noteAction("ImageCopied", `has copied ${shortenImage(name)}, because another server's copy is unavailable`);
  }

  async #readAuth(): Promise<Uint8Array | undefined> {
    const { view, contents } = this.#options;
    const secret = view.get("secret", REGISTRY_AUTH);
    return secret && (await contents.read(secret.content));
  }

  #noteFailure(name: string, inputs: string, error: unknown): void {
    const { clock, logger } = this.#options;
    const [last, reason] = [this.#failures.get(name), formatErrorChain(error)];
    logger.warn("an image was not stored for the cluster, retrying later", { image: name, error: reason });
    const count = last?.inputs === inputs ? last.count + 1 : 0;
    const retryMs = clock.monotonicMs() + Math.min(RETRY_MS_MIN * 2 ** count, RETRY_MS_MAX);
    // A message that differs only in a time or an address is not worth a write to etcd.
    const message = reason.slice(0, 300);
    const isSame = last !== undefined && last.message.replaceAll(/\d/g, "") === message.replaceAll(/\d/g, "");
    this.#failures.set(name, { message: isSame ? last.message : message, count, retryMs, inputs });
  }

  async #findShortage(headroom: number, bytes = 0): Promise<string | undefined> {
    const { directory, view, machineId } = this.#options;
    const usage = await measureDisk((await pathExists(directory)) ? directory : dirname(directory));
    return describeShortage(view.nameOf(machineId), usage, headroom, bytes);
  }

  /** Deletes the copies that are unused or surplus. While space is short, each call also evicts one image of an older revision. */
  async #collect(): Promise<void> {
    const { view, clock } = this.#options;
    const isShort = (await this.#findShortage(HEADROOM.evict)) !== undefined;
    const { retained } = this.#readCluster();
    const nowMs = clock.monotonicMs();
    // A record of a later version may refer to any image.
    const isComplete = view.unreadableServices().length === 0;
    const doomed: string[] = [];
    for (const name of this.#store.copies.keys()) {
      const image = retained.get(name);
      const isUnused = image === undefined ? isComplete : this.#decideDuty(image) === "drop";
      if (!isUnused) this.#unusedSinceMs.delete(name);
      else if (nowMs >= this.#unusedSinceMs.getOrInsert(name, nowMs) + (isShort ? 0 : GRACE_MS)) doomed.push(name);
    }
    if (this.#downloads.size + this.#pushes > 0) return;
    const hasGarbage = doomed.length > 0 || (isShort ? this.#sweepMs < Infinity : nowMs >= this.#sweepMs);
    if (!hasGarbage) {
      const isOlder = (image: RetainedImage) => !isNeeded(image) && this.#store.copies.has(image.name);
      const name = isShort ? [...retained.values()].findLast(isOlder)?.name : undefined;
      if (name === undefined) return;
      doomed.push(name);
      this.#noteAction(
        "ImageEvicted",
        `has deleted the old image ${shortenImage(name)}, because its disk is filling up`,
      );
    }
    const deleting = this.#delete(doomed);
    this.#sweeping = Promise.allSettled([deleting]);
    await deleting;
  }

  async #delete(names: readonly string[]): Promise<void> {
    for (const name of names) {
      await this.#store.removeImage(name);
      this.#unusedSinceMs.delete(name);
    }
    await this.#store.sweep();
    this.#sweepMs = Infinity;
  }

  #queueVerification(blob: Descriptor): void {
    this.#unverified.set(blob.digest, blob);
    this.#verifying ??= this.#verifyQueued();
  }

  async #verifyQueued(): Promise<void> {
    const { logger, signal } = this.#options;
    for (const [digest, blob] of this.#unverified) {
      try {
        for (const name of await this.#store.verify(blob, signal))
          this.#noteAction(
            "ImageDamaged",
            `has discarded its copy of ${shortenImage(name)}, because a file was damaged`,
          );
      } catch (error) {
        if (signal.aborted) break;
        logger.warn("a blob of an image was not verified", { digest, error: formatErrorChain(error) });
      }
      this.#unverified.delete(digest);
    }
    this.#verifying = undefined;
  }

  #noteAction(reason: string, message: string): void {
    this.#actions = [...this.#actions, { atMs: this.#options.clock.wallMs(), reason, message }].slice(-MESSAGES_MAX);
    this.#publish();
  }

  #publish(): void {
    const { agent, clock } = this.#options;
    const actions = this.#actions.filter(({ atMs }) => clock.wallMs() - atMs < ACTION_MS);
    const report: ImageReport = { held: [], failed: {}, actions };
    let messages = 0;
    for (const { id, name } of this.retained.values()) {
      const failure = this.#failures.get(name);
      if (this.#store.copies.has(name)) report.held.push(id);
      else if (failure !== undefined) report.failed[id] = messages++ < MESSAGES_MAX ? failure.message : "";
    }
    report.held.sort();
    const text = JSON.stringify(report);
    if (text !== this.#published) agent.publishState(IMAGES_STATE, text);
    this.#published = text;
  }
}
