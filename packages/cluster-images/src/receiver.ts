import { readFile } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import { PassThrough } from "node:stream";
import { createZstdDecompress } from "node:zlib";
import { type BlobStore, ContentError, StoreError, Uploads } from "@keelson/images/cluster";
import { isPushed, PUSHED_REGISTRY } from "@keelson/images/cluster-sources";
import type { Descriptor } from "@keelson/oci";
import { ServiceError } from "@keelson/service-records/schemas";
import { CoreError, formatErrorChain } from "@keelson/types";
import type { BackedUpImages } from "@keelson/volumes";
import type * as z from "zod";
import type { BlobQuery, PushPlanEntity, PushPlanRequest, RestoreImageRequest } from "./entities.ts";
import { countMissingBytes, explainShortage } from "./push-relay.ts";
import { type PushedContents, readPush } from "./read-push.ts";

type Contents = z.infer<typeof RestoreImageRequest>["contents"];

interface Keeper {
  /** Returns why some more bytes of a pushed image do not fit, or undefined if they do. */
  findShortage(bytes: number): Promise<string | undefined>;
  /** Runs the work that adds an image, while nothing is deleted from the store. */
  add(name: string, work: () => Promise<void>): Promise<void>;
}

/** Time between two searches for the remains of interrupted pushes. */
const EXPIRY_MS = 3_600_000;

/** Receives pushed images into a server's store. A project can reuse only the blobs of its own images. */
export class ImageReceiver {
  readonly #store: BlobStore;
  readonly #uploads: Uploads;
  readonly #keeper: Keeper;
  #expiredMs = 0;

  constructor(store: BlobStore, directory: string, keeper: Keeper) {
    this.#store = store;
    this.#uploads = new Uploads(directory);
    this.#keeper = keeper;
  }

  /** Returns for each blob the offset from which the client must send it, or null if nothing is missing. */
  async plan({ project, blobs }: z.infer<typeof PushPlanRequest>): Promise<(number | null)[]> {
    const offsets: (number | null)[] = [];
    const stored = this.#listStored(project);
    for (const blob of blobs) {
      const bytes = stored.get(blob.digest) === blob.size ? "all" : await this.#uploads.measure(project, blob);
      offsets.push(bytes === "all" ? null : bytes);
    }
    return offsets;
  }

  /** Returns the same offsets, and whether the rest fits on the disk. */
  async planRoom(request: z.infer<typeof PushPlanRequest>): Promise<z.infer<typeof PushPlanEntity>> {
    const offsets = await this.plan(request);
    const bytes = countMissingBytes(request, offsets);
    return { offsets, shortage: (bytes === 0 ? undefined : await this.#keeper.findShortage(bytes)) ?? null };
  }

  /** Stores the body of a request as the rest of a blob. @throws ServiceError */
  async receive({ project, offset, ...blob }: z.infer<typeof BlobQuery>, request: IncomingMessage): Promise<void> {
    const input = request.headers["content-encoding"] === "zstd" ? createZstdDecompress() : new PassThrough();
    // Unlike `pipeline`, this leaves the connection open for an error message.
    request.on("error", (error) => input.destroy(error)).pipe(input.on("error", () => {}));
    const checkRoom = async (bytes: number) => {
      const shortage = await this.#keeper.findShortage(bytes);
      if (shortage !== undefined) throw explainShortage(shortage);
    };
    try {
      await this.#uploads.append(project, blob, offset, input, checkRoom);
    } catch (error) {
      if (error instanceof ContentError) throw new ServiceError(`the image is damaged: ${error.message}`);
      if (error instanceof StoreError || input.destroyed) throw new ServiceError(formatErrorChain(error));
      throw error;
    }
  }

  /**
   * Returns what the uploaded blobs of an image contain. Of the client's description, only the root's digest counts.
   *
   * @param architectures the CPU architectures of the cluster
   * @throws ServiceError
   */
  async inspect(project: string, stated: Contents, architectures: readonly string[]): Promise<PushedContents> {
    await this.#requireBlobs(project, stated);
    const stored = this.#listStored(project);
    const read = (blob: Descriptor) =>
      readFile(stored.get(blob.digest) === blob.size ? this.#store.locate(blob) : this.#uploads.locate(project, blob));
    try {
      return await readPush({ ...stated, read }, architectures);
    } catch (error) {
      if (error instanceof ServiceError || !(error instanceof CoreError)) throw error;
      throw new ServiceError(`the image is invalid: ${error.message}`);
    }
  }

  /** Turns uploaded blobs into an image of the store. @throws ServiceError */
  async commit(name: string, image: Contents, deployedMs: number): Promise<void> {
    const project = name.split("/")[1] ?? "";
    const { root, blobs, architectures } = image;
    await this.#keeper.add(name, async () => {
      await this.#requireBlobs(project, image);
      for (const blob of blobs) await this.#store.linkBlob(blob, this.#uploads.locate(project, blob));
      await this.#store.addImage({ name, root, blobs, architectures, deployedMs });
    });
    await this.#uploads.remove(project, blobs);
  }

  /** Returns the pushed images among some names, for a backup. */
  describe(names: Iterable<string>): BackedUpImages {
    const copies = [...names].filter(isPushed).flatMap((name) => this.#store.copies.get(name) ?? []);
    const files = copies.flatMap(({ blobs }) => blobs.map((blob: Descriptor) => this.#store.locate(blob)));
    return { index: JSON.stringify(copies), files: [...new Set(files)] };
  }

  async expire(nowMs: number): Promise<void> {
    if (Math.abs(nowMs - this.#expiredMs) < EXPIRY_MS) return;
    this.#expiredMs = nowMs;
    await this.#uploads.expire(nowMs);
  }

  async #requireBlobs(project: string, { root, blobs }: Contents): Promise<void> {
    const missing = (await this.plan({ project, blobs })).findIndex((offset) => offset !== null);
    if (missing >= 0 || !blobs.some(({ digest }) => digest === root))
      throw new ServiceError(`the server lacks ${blobs[missing]?.digest ?? root} of the image: push it again`);
  }

  /** Returns the sizes of the blobs of a project's images, by digest. */
  #listStored(project: string): Map<string, number> {
    const own = this.#store.copies.values().filter(({ name }) => name.startsWith(`${PUSHED_REGISTRY}/${project}/`));
    return new Map(own.flatMap(({ blobs }) => blobs).map(({ digest, size }) => [digest, size]));
  }
}
