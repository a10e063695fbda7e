import { createReadStream } from "node:fs";
import { open, rename, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { makeDirectories } from "@keelson/host/files";
import { ignoreMissing, listOptional } from "@keelson/host/optional";
import { type Descriptor, digestFileName } from "@keelson/oci";
import { DigestCheck } from "../registry/blob.ts";
import { ContentError } from "../registry/errors.ts";
import { StoreError } from "../store/errors.ts";
import { fileSize } from "../store/layout.ts";
import { type CheckRoom, FLUSH_BYTES } from "./blob-store.ts";

type Blob = Pick<Descriptor, "digest" | "size">;

/** Time after which the blobs of an interrupted push are deleted. */
const KEPT_MS = 86_400_000;

/**
 * The blobs that clients are pushing. Each owner has its own, so that nobody gets a blob merely by naming its digest. A partial file continues where it
 * ended, also after a restart, and gets its final name when it is verified and durable.
 */
export class Uploads {
  readonly #root: string;
  /** The hashes of the partial files so far, by their paths, which spares reading them again. */
  readonly #checks = new Map<string, DigestCheck>();
  readonly #running = new Map<string, { readonly input: Readable; readonly done: Promise<unknown> }>();

  constructor(root: string) {
    this.#root = root;
  }

  /** Returns the path of a complete blob. */
  locate(owner: string, blob: Blob): string {
    return join(this.#root, `${digestFileName(blob.digest)}.${owner}`);
  }

  /** Returns the number of bytes that have arrived, or "all". It ends an earlier upload of the blob, whose client has evidently given up. */
  async measure(owner: string, blob: Blob): Promise<number | "all"> {
    const path = this.locate(owner, blob);
    await this.#interrupt(path);
    return (await fileSize(path)) === blob.size ? "all" : ((await fileSize(`${path}.part`)) ?? 0);
  }

  /** Appends the rest of a blob, from an offset that {@link measure} has returned. @throws ContentError, StoreError */
  async append(owner: string, blob: Blob, offset: number, input: Readable, checkRoom: CheckRoom): Promise<void> {
    const path = this.locate(owner, blob);
    while (this.#running.has(path)) await this.#interrupt(path);
    const writing = this.#write(path, blob, offset, input, checkRoom).finally(() => this.#running.delete(path));
    this.#running.set(path, { input, done: Promise.allSettled([writing]) });
    await writing;
  }

  async remove(owner: string, blobs: readonly Blob[]): Promise<void> {
    for (const blob of blobs) await rm(this.locate(owner, blob), { force: true });
  }

  /** Deletes the files that no client has written to for a day. */
  async expire(nowMs: number): Promise<void> {
    for (const name of await listOptional(this.#root)) {
      const path = join(this.#root, name);
      if (nowMs - ((await stat(path).catch(ignoreMissing))?.mtimeMs ?? nowMs) < KEPT_MS) continue;
      this.#checks.delete(path);
      await rm(path, { force: true });
    }
  }

  async #interrupt(path: string): Promise<void> {
    const running = this.#running.get(path);
    running?.input.destroy();
    await running?.done;
  }

  async #write(path: string, blob: Blob, offset: number, input: Readable, checkRoom: CheckRoom): Promise<void> {
    const partial = `${path}.part`;
    await checkRoom(blob.size - offset);
    await makeDirectories(this.#root, 0o700);
    await using file = await open(partial, "a", 0o600);
    if ((await file.stat()).size !== offset)
      throw new StoreError("another client is pushing the same layer: try again");
    try {
      const check = await this.#resumeCheck(partial, blob, offset);
      let flushedBytes = offset;
      for await (const chunk of input) {
        check.update(chunk);
        await file.writeFile(chunk);
        if (check.size - flushedBytes < FLUSH_BYTES) continue;
        flushedBytes = check.size;
        await file.sync();
        await checkRoom(blob.size - check.size);
      }
      this.#checks.delete(partial);
      check.finish();
      await file.sync();
      await rename(partial, path);
    } catch (error) {
      if (error instanceof ContentError) {
        this.#checks.delete(partial);
        await rm(partial);
      }
      throw error;
    }
  }

  async #resumeCheck(partial: string, blob: Blob, offset: number): Promise<DigestCheck> {
    const known = this.#checks.get(partial);
    if (offset > 0 && known?.size === offset) return known;
    const check = new DigestCheck(blob.digest, blob.size);
    for await (const chunk of createReadStream(partial)) check.update(chunk);
    this.#checks.set(partial, check);
    return check;
  }
}
