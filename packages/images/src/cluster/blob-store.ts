import { randomUUID } from "node:crypto";
import { createReadStream } from "node:fs";
import { type FileHandle, link, open, readFile, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { makeDirectories, replaceFile, syncPath } from "@keelson/host/files";
import { isMissing, listOptional } from "@keelson/host/optional";
import { type Descriptor, type Digest, digestFileName, isVerifiable, parseReference } from "@keelson/oci";
import { parseJsonObject } from "@keelson/types";
import * as z from "zod";
import { DigestCheck, sha256 } from "../registry/blob.ts";
import { ContentError } from "../registry/errors.ts";
import { fileSize } from "../store/layout.ts";
import { findOrigin } from "../store/origins.ts";

/** An image of which a {@link BlobStore} has all blobs. */
export interface ImageCopy {
  /** The full name, with a tag, a digest or both. */
  readonly name: string;
  /** The digest of the index or manifest that the name denotes. */
  readonly root: Digest;
  /** Indexes, manifests, configurations and layers. */
  readonly blobs: readonly Descriptor[];
  /** The CPU architectures for which nothing is missing, including any for which the image is not built. */
  readonly architectures: readonly string[];
  /** The time of the deploy for which the name was resolved. */
  readonly deployedMs: number;
}

const digest = z.custom<Digest>((text) => typeof text === "string" && isVerifiable(text as Digest));
const ImageCopy = z.object({
  name: z.string(),
  root: digest,
  blobs: z.array(z.object({ mediaType: z.string(), digest, size: z.int() })),
  architectures: z.array(z.string()),
  deployedMs: z.number(),
});

/** Rejects if the disk has no room for this number of further bytes. */
export type CheckRoom = (bytes: number) => Promise<void>;

const WRITES_MAX = 6;
/** A download is flushed in steps of this size, so that etcd's fsync on the same disk never waits behind a whole layer. */
export const FLUSH_BYTES = 8 << 20;

/**
 * Images as their registries sent them: `blobs/` has a file for each digest, and `images/` has a record for each name. A record is written after its
 * blobs are durable. Only one process may use a store.
 */
export class BlobStore {
  /** The number of bytes that all downloads have received. */
  receivedBytes = 0;
  readonly #root: string;
  readonly #copies = new Map<string, ImageCopy>();
  readonly #writes = new Map<Digest, Promise<unknown>>();
  /** The blobs that each origin has delivered since the last sweep, including those of unfinished images. */
  readonly #delivered = new Map<string, Set<Digest>>();
  #flushing: Promise<unknown> = Promise.resolve();

  private constructor(root: string) {
    this.#root = root;
  }

  /** Opens a store, and forgets unfinished downloads and incomplete images. It needs no free space. */
  static async open(root: string): Promise<BlobStore> {
    const store = new BlobStore(root);
    await rm(join(root, "tmp"), { recursive: true, force: true });
    for (const name of await listOptional(join(root, "images"))) {
      const path = join(root, "images", name);
      const { data } = ImageCopy.safeParse(parseJsonObject(await readFile(path, "utf8")));
      if (data !== undefined && (await store.listMissing(data.blobs)).length === 0) store.#copies.set(data.name, data);
      else await rm(path);
    }
    return store;
  }

  get copies(): ReadonlyMap<string, ImageCopy> {
    return this.#copies;
  }

  /** Returns the path of a blob's file. */
  locate(blob: Descriptor): string {
    return join(this.#root, "blobs", digestFileName(blob.digest));
  }

  async listMissing(blobs: readonly Descriptor[]): Promise<Descriptor[]> {
    const missing: Descriptor[] = [];
    for (const blob of blobs) if ((await fileSize(this.locate(blob))) !== blob.size) missing.push(blob);
    return missing;
  }

  /**
   * Verifies and stores a blob, unless it exists. Of concurrent calls for one blob and origin, only one reads it.
   *
   * @param origin must deliver the blob once even if it exists, so that no image gets a blob by naming its digest
   * @throws ContentError
   */
  async addBlob(
    blob: Descriptor,
    read: () => AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
    checkRoom: CheckRoom,
    origin?: string,
  ): Promise<void> {
    while (this.#writes.has(blob.digest) || this.#writes.size >= WRITES_MAX) await Promise.race(this.#writes.values());
    const done = Promise.withResolvers<void>();
    this.#writes.set(blob.digest, done.promise);
    try {
      if ((await this.listMissing([blob])).length > 0) await this.#write(blob, read(), checkRoom);
      else if (origin !== undefined && !this.#hasDelivered(origin, blob)) await this.#check(blob, read());
      if (origin !== undefined) this.#delivered.getOrInsert(origin, new Set()).add(blob.digest);
    } finally {
      this.#writes.delete(blob.digest);
      done.resolve();
    }
  }

  /** Adds a verified and durable file of the same file system as a blob, unless that exists. The file stays. */
  async linkBlob(blob: Descriptor, path: string): Promise<void> {
    if ((await this.listMissing([blob])).length === 0) return;
    await makeDirectories(join(this.#root, "blobs"), 0o700);
    // Several pushes may add the same blob at once, and a file of the wrong size may be in its place.
    const temporary = `${path}.${randomUUID()}`;
    await link(path, temporary);
    await rename(temporary, this.locate(blob));
    await rm(temporary, { force: true });
  }

  /** Records an image whose blobs have been added. */
  async addImage(given: ImageCopy): Promise<void> {
    const copy = ImageCopy.parse(given);
    await makeDirectories(join(this.#root, "images"), 0o700);
    await syncPath(join(this.#root, "blobs"));
    await replaceFile(this.#locateRecord(copy.name), JSON.stringify(copy));
    this.#copies.set(copy.name, copy);
  }

  /** Forgets an image. Its blobs stay until the next {@link sweep}. */
  async removeImage(name: string): Promise<void> {
    await rm(this.#locateRecord(name), { force: true });
    this.#copies.delete(name);
  }

  /** Deletes the blobs that no image uses. No image may be added meanwhile. */
  async sweep(): Promise<void> {
    this.#delivered.clear();
    const used = new Set(this.listBlobs().map((blob) => digestFileName(blob.digest)));
    for (const name of await listOptional(join(this.#root, "blobs")))
      if (!used.has(name)) await rm(join(this.#root, "blobs", name), { force: true });
  }

  /** Returns each blob of the images once. */
  listBlobs(): Descriptor[] {
    const blobs = this.#copies.values().flatMap((copy) => copy.blobs);
    return [...new Map(blobs.map((blob) => [blob.digest, blob])).values()];
  }

  /** Reads a blob again. If it is damaged or gone, removes it and the images that need it, and returns their names. */
  async verify(blob: Descriptor, signal: AbortSignal): Promise<string[]> {
    try {
      const check = new DigestCheck(blob.digest, blob.size);
      for await (const chunk of createReadStream(this.locate(blob), { signal })) check.update(chunk);
      check.finish();
      return [];
    } catch (error) {
      const isUnreadable = isMissing(error) || (error as NodeJS.ErrnoException).code === "EIO";
      if (!(error instanceof ContentError || isUnreadable)) throw error;
    }
    await rm(this.locate(blob), { force: true });
    const damaged = [...this.#copies.values()].filter(({ blobs }) => blobs.some((one) => one.digest === blob.digest));
    for (const { name } of damaged) await this.removeImage(name);
    return damaged.map(({ name }) => name);
  }

  #hasDelivered(origin: string, { digest }: Descriptor): boolean {
    if (this.#delivered.get(origin)?.has(digest) === true) return true;
    const users = this.#copies.values().filter(({ blobs }) => blobs.some((one) => one.digest === digest));
    return users.some(({ name }) => findOrigin(parseReference(name)) === origin);
  }

  async #check(blob: Descriptor, chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): Promise<void> {
    const check = new DigestCheck(blob.digest, blob.size);
    for await (const chunk of chunks) {
      check.update(chunk);
      this.receivedBytes += chunk.length;
    }
    check.finish();
  }

  async #write(
    blob: Descriptor,
    chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
    checkRoom: CheckRoom,
  ): Promise<void> {
    const check = new DigestCheck(blob.digest, blob.size);
    for (const name of ["tmp", "blobs"]) await makeDirectories(join(this.#root, name), 0o700);
    const temporary = join(this.#root, "tmp", digestFileName(blob.digest));
    try {
      await using file = await open(temporary, "w", 0o600);
      let flushedBytes = 0;
      for await (const chunk of chunks) {
        check.update(chunk);
        await file.writeFile(chunk);
        this.receivedBytes += chunk.length;
        if (check.size - flushedBytes < FLUSH_BYTES) continue;
        flushedBytes = check.size;
        await this.#flush(file);
        // Others write to this disk, too.
        await checkRoom(blob.size - check.size);
      }
      check.finish();
      await this.#flush(file);
      await rename(temporary, this.locate(blob));
    } finally {
      await rm(temporary, { force: true });
    }
  }

  /** Flushes one file at a time, so that a slow disk cannot occupy all of Node's I/O threads. */
  #flush(file: FileHandle): Promise<void> {
    const flushed = this.#flushing.then(() => file.sync());
    this.#flushing = Promise.allSettled([flushed]);
    return flushed;
  }

  #locateRecord(name: string): string {
    return join(this.#root, "images", `${digestFileName(sha256(Buffer.from(name)))}.json`);
  }
}
