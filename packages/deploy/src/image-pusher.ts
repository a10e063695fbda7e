import { existsSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { formatBytes } from "@keelson/cli";
import type { Build } from "@keelson/compose";
import { createIndex, type OutgoingImage, openOutgoingImage } from "@keelson/images/internal";
import type { ImagesEntity, PushedImageEntity, ServicesClient } from "@keelson/services/client";
import { DEFAULT_PROJECT, describeConfig, namePushedImage, spellImage } from "@keelson/services/definition";
import { uploadBlobs } from "@keelson/services/push-client";
import { CoreError } from "@keelson/types";
import { ContainerTool } from "./container-tool.ts";
import { DeployError } from "./host.ts";
import type { ResolvedImage } from "./image-resolver.ts";

/** Time for a second server to copy an image: a minute, and more for a large one. */
const [COPY_MS, COPY_BYTES_PER_MS, POLL_MS] = [60_000, 5_000, 200];

export interface PusherOptions {
  readonly services: ServicesClient;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly signal: AbortSignal;
  /** Builds images, but does not upload them. */
  readonly isDryRun?: boolean;
  /** Prints a line that stays, such as the output of a build. */
  readonly say: (line: string) => void;
  /** Shows a line that the next one replaces. */
  readonly showProgress: (line: string) => void;
}

/** Brings images from this computer into the cluster. */
export class ImagePusher {
  readonly #options: PusherOptions;
  #cluster: Promise<ImagesEntity> | undefined;

  constructor(options: PusherOptions) {
    this.#options = options;
  }

  /** Returns the pushed image that a name in the files of a project means, if there is one. */
  async find(project: string, name: string): Promise<PushedImageEntity | undefined> {
    if (/[%$@]/.test(name)) return undefined;
    try {
      const same = (await this.#readCluster()).images.filter((image) => image.name === spellImage(name));
      return same.find((one) => one.project === project) ?? same.find((one) => one.project === DEFAULT_PROJECT);
    } catch (error) {
      // An invalid name gets a better message later, and a server of 0.4.0 has no such images.
      if (error instanceof CoreError && (!("status" in error) || error.status === 404)) return undefined;
      throw error;
    }
  }

  /** Builds an image for each CPU architecture of the cluster, and pushes it. @throws CoreError */
  async build(project: string, name: string, build: Build): Promise<ResolvedImage> {
    const { env, signal, say } = this.#options;
    const tool = await ContainerTool.find(env, signal);
    await using parts = new AsyncDisposableStack();
    const images: OutgoingImage[] = [];
    for (const architecture of (await this.#readCluster()).architectures) {
      say(`${spellImage(name)}: building with ${tool.name} for ${architecture}`);
      const onLine = (line: string) => say(`  ${line}`);
      for (const base of build.bases ?? []) parts.use(await tool.build(base.build, base.name, architecture, onLine));
      await using built = await tool.build(build, name, architecture, onLine);
      images.push(await this.#open(parts, { tool, name, id: built.id }, [architecture]));
    }
    return await this.upload(project, name, images);
  }

  /** Returns the ID of the image that Docker or Podman on this computer has under a name, if there is one. */
  async identifyLocal(name: string): Promise<string | undefined> {
    const { env, signal } = this.#options;
    try {
      const tool = await ContainerTool.find(env, signal, name);
      const id = await tool.identify(name);
      // Podman leaves out the algorithm.
      return id.includes(":") ? id : `sha256:${id}`;
    } catch (error) {
      if (error instanceof DeployError) return undefined;
      throw error;
    }
  }

  /**
   * Pushes an archive, an OCI layout, standard input for `-`, or an image of Docker or Podman.
   *
   * @param dockerId in a takeover, the ID that Docker has for the image
   * @throws CoreError
   */
  async push(project: string, source: string, givenName?: string, dockerId?: string): Promise<ResolvedImage> {
    const { env, signal } = this.#options;
    const { architectures } = await this.#readCluster();
    const isFile = source === "-" || existsSync(source);
    const tool = isFile ? undefined : await ContainerTool.find(env, signal, source);
    const from = tool === undefined ? source : { tool, name: source, id: await tool.identify(source) };
    await using parts = new AsyncDisposableStack();
    const image = await this.#open(parts, from, architectures);
    const name = givenName ?? (isFile ? image.names[0] : source);
    if (name === undefined) throw new DeployError(`the image in ${source} has no name: give it one with --name`);
    for (const other of architectures.filter((one) => one !== image.architecture))
      this.#options.say(
        `WARNING: ${name} cannot run on the machines with ${other}: keep it off them with MachineMetadata=`,
      );
    return await this.upload(project, name, [image], { dockerId });
  }

  #readCluster(): Promise<ImagesEntity> {
    this.#cluster ??= this.#options.services.call("listImages", {});
    return this.#cluster;
  }

  async #open(
    parts: AsyncDisposableStack,
    from: string | { readonly tool: ContainerTool; readonly name: string; readonly id: string },
    architectures: readonly string[],
  ): Promise<OutgoingImage> {
    // On many systems /tmp is in memory.
    const parent = this.#options.env["TMPDIR"] || (existsSync("/var/tmp") ? "/var/tmp" : tmpdir());
    const scratch = parts.adopt(await mkdtemp(join(parent, "fleetctl-image-")), (path) =>
      rm(path, { recursive: true }),
    );
    const path = typeof from === "string" ? from : join(scratch, "image.tar");
    if (typeof from !== "string") await from.tool.save(from.id, path);
    try {
      return parts.use(await openOutgoingImage(path, { architectures, scratch, signal: this.#options.signal }));
    } catch (error) {
      if (!(error instanceof CoreError) || error.name !== "PlatformError") throw error;
      const reason = error.message
        .replace(path, typeof from === "string" ? path : from.name)
        .replace("this machine", "the cluster");
      throw new DeployError(`${reason}: build it with --platform linux/${architectures[0]}`);
    }
  }

  /** Pushes an image, which has one part for each CPU architecture. Messages call it `label`. @throws CoreError */
  async upload(
    project: string,
    given: string,
    images: readonly OutgoingImage[],
    { label = spellImage(given), dockerId }: { readonly label?: string; readonly dockerId?: string } = {},
  ): Promise<ResolvedImage> {
    const { services, signal, isDryRun, say, showProgress } = this.#options;
    const [first, name] = [images[0], spellImage(given)];
    if (first === undefined) throw new DeployError("the cluster has reported no CPU architecture");
    const root = images.length === 1 ? first.manifest : createIndex(images);
    const imageConfig = describeConfig(first.config);
    if (isDryRun === true) return { image: namePushedImage(project, name, root.digest), imageConfig };
    const blobs = [...images.flatMap((image) => [...image.blobs, image.manifest]), root];
    const onProgress = (sent: number, total: number) =>
      showProgress(`${label}: uploading ${formatBytes(sent)} of ${formatBytes(total)}`);
    const sent = await uploadBlobs(services, blobs, { project, signal, mayRelay: true, onProgress });
    const contents = { root: root.digest, blobs, architectures: images.map(({ architecture }) => architecture) };
    const request = { project, name, contents, imageConfig, dockerId, server: sent.server };
    const pushed = await services.call("pushImage", request);
    const copies = await this.#awaitCopies(pushed);
    const layers = new Set(images.flatMap((image) => image.blobs.slice(1).map(({ digest }) => digest)));
    const count = sent.blobs.filter(({ digest }) => layers.has(digest)).length;
    say(`${label}: uploaded ${count} of ${layers.size} layers (${formatBytes(sent.bytes)})`);
    if (copies !== undefined) say(`WARNING: only ${copies} server has ${label} so far (see: fleetctl image ls)`);
    return { image: pushed.image, imageConfig };
  }

  /** Waits until an image would survive the loss of a server. Returns the number of its copies if that takes too long. */
  async #awaitCopies({ image, name, sizeBytes }: PushedImageEntity): Promise<number | undefined> {
    const { services, signal, showProgress } = this.#options;
    for (const endMs = performance.now() + COPY_MS + sizeBytes / COPY_BYTES_PER_MS; ; ) {
      const { images, servers } = await services.call("listImages", {});
      const copies = images.find((one) => one.image === image)?.copies ?? servers;
      if (copies >= Math.min(2, servers)) return undefined;
      if (performance.now() > endMs) return copies;
      showProgress(`${name}: copying to another server`);
      await sleep(POLL_MS, undefined, { signal });
    }
  }
}
