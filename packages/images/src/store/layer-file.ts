import { createHash } from "node:crypto";
import { writeSync } from "node:fs";
import { type FileHandle, open, rm } from "node:fs/promises";
import { pipeline } from "node:stream/promises";
import { createGunzip, createZstdDecompress, constants as zlib } from "node:zlib";
import {
  type Compression,
  type Digest,
  EROFS_BLOCK,
  LayerBuilder,
  LayerError,
  type LayerLimits,
  type Patch,
  readSuperblock,
  SEAL_BYTES,
  sealSuperblock,
  sniffCompression,
  unsealSuperblock,
} from "@keelson/oci";
import { assert } from "@keelson/types";
import { ContentError, RegistryError } from "../registry/errors.ts";
import type { Budget } from "./budget.ts";
import { StoreFullError } from "./errors.ts";
import { asStoreError } from "./files.ts";

/** A layer that was written. */
export interface WrittenLayer {
  /** Size of the EROFS image in bytes. */
  readonly size: number;
  /** Size of the uncompressed tar in bytes. */
  readonly tarBytes: number;
  /** Name of a device node that was left out, if there is one outside of /dev. */
  readonly skippedDevice: string | undefined;
}

/** The blob of a layer. */
export interface LayerInput {
  readonly diffId: Digest;
  /** Size of the blob in bytes. */
  readonly blobBytes: number;
  /** Content of the blob. It throws at its end at the latest when size or digest do not match. */
  readonly chunks: AsyncIterable<Uint8Array>;
}

const BUFFER_BYTES = 1024 * 1024;
/** Number of full buffers that are written without waiting for {@link OutputFile.drain}. A sparse file can expand to many. */
const FULL_MAX = 32;
/** Maximum size of an uncompressed tar. */
const TAR_BYTES_MAX = 64 * 2 ** 30;
/** Maximum compression ratio beyond the first 100 MiB, or beyond half of the free space if that is more. */
const EXPANSION_MAX = 250;
const EXPANSION_FREE_BYTES = 100 * 1024 * 1024;

/**
 * Unpacks a layer into a new EROFS image at `path` in one pass. When this resolves, the digest of the blob and the diff id are verified and the
 * file is fsynced. After an error there is no file.
 *
 * @throws ContentError, LayerError, StoreFullError
 */
export async function writeLayerFile(
  path: string,
  input: LayerInput,
  limits: LayerLimits,
  budget: Budget,
  signal?: AbortSignal,
): Promise<WrittenLayer> {
  // A layer may have files that only its root can read, so only root may read the image.
  const handle = await open(path, "wx+", 0o600);
  const output = new OutputFile(handle, budget);
  try {
    const unpacked = await unpack(input, limits, budget, output, signal);
    await output.seal();
    return { size: output.size, ...unpacked };
  } catch (error) {
    await rm(path, { force: true });
    budget.giveBack(output.size);
    throw asStoreError(error);
  } finally {
    await handle.close();
  }
}

/** Verifies the digest of a blob and its diff id, and writes nothing. @throws ContentError, LayerError */
export async function verifyLayerBlob(input: LayerInput, budget: Budget, signal?: AbortSignal): Promise<void> {
  await readTar(input, limitTar(input, budget), signal, async () => {});
}

/** Returns the maximum size of a layer's tar. */
function limitTar({ blobBytes }: LayerInput, budget: Budget): number {
  // Images of databases have files of zeros, which are a thousandth when they are compressed.
  const freeBytes = Math.max(EXPANSION_FREE_BYTES, Math.floor(budget.left / 2));
  return Math.min(TAR_BYTES_MAX, freeBytes + EXPANSION_MAX * blobBytes);
}

/** Passes a layer's tar to `take`, verifies its diff id, and returns its size. */
async function readTar(
  input: LayerInput,
  tarBytesMax: number,
  signal: AbortSignal | undefined,
  take: (chunk: Uint8Array) => Promise<void>,
): Promise<number> {
  const hash = createHash("sha256");
  assert(input.diffId.startsWith("sha256:"), "the diff id was checked", { diffId: input.diffId });
  let tarBytes = 0;
  await eachUnpacked(input, signal, async (chunk) => {
    tarBytes += chunk.length;
    if (tarBytes > tarBytesMax) {
      const text = `a layer of ${input.blobBytes} bytes becomes more than ${tarBytesMax} bytes when it is unpacked, which may be an attack: free space for it, or make the image without its large files`;
      throw new LayerError("limit", text);
    }
    hash.update(chunk);
    await take(chunk);
  });
  const found = `sha256:${hash.digest("hex")}`;
  if (found !== input.diffId) {
    throw new ContentError("diff-id", `the unpacked layer is ${found}, but the image's config states ${input.diffId}`);
  }
  return tarBytes;
}

async function unpack(
  input: LayerInput,
  limits: LayerLimits,
  budget: Budget,
  output: OutputFile,
  signal?: AbortSignal,
): Promise<Omit<WrittenLayer, "size">> {
  const tarBytesMax = limitTar(input, budget);
  // The holes of sparse files expand like compressed data.
  const builder = new LayerBuilder((bytes) => output.append(bytes), { sparseBytesMax: tarBytesMax, ...limits });
  const tarBytes = await readTar(input, tarBytesMax, signal, async (chunk) => {
    builder.push(chunk);
    await output.drain();
  });
  const built = builder.finish();
  await output.drain();
  await output.finish(built.patches);
  assert(built.size === output.size, "all of the image was written", { built: built.size, written: output.size });
  return { tarBytes, skippedDevice: built.stats.skippedDevice };
}

/**
 * Decompresses a blob. After an error in its content the rest of the blob is read, since a digest that does not match is the more useful error.
 */
async function eachUnpacked(
  input: LayerInput,
  signal: AbortSignal | undefined,
  take: (chunk: Uint8Array) => Promise<void>,
): Promise<void> {
  const iterator = input.chunks[Symbol.asyncIterator]();
  const rest = async function* (): AsyncGenerator<Uint8Array> {
    for (let next = await iterator.next(); next.done !== true; next = await iterator.next()) yield next.value;
  };
  try {
    let head: Uint8Array = new Uint8Array(0);
    while (head.length < 4) {
      const next = await iterator.next();
      if (next.done === true) break;
      head = head.length === 0 ? next.value : Buffer.concat([head, next.value]);
    }
    const all = async function* (): AsyncGenerator<Uint8Array> {
      yield head;
      yield* rest();
    };
    try {
      // As in docker and podman, the content counts and not the media type, which some images have wrong.
      await decompress(all, sniffCompression(head), signal, take);
    } catch (error) {
      signal?.throwIfAborted();
      const isOfContent = !(error instanceof RegistryError) && !(asStoreError(error) instanceof StoreFullError);
      if (isOfContent) for await (const _ of rest()) signal?.throwIfAborted();
      throw isZlibError(error)
        ? new ContentError("compression", "the layer's compressed data is damaged", { cause: error })
        : error;
    }
  } finally {
    await iterator.return?.();
  }
}

async function decompress(
  source: () => AsyncGenerator<Uint8Array>,
  compression: Compression,
  signal: AbortSignal | undefined,
  take: (chunk: Uint8Array) => Promise<void>,
): Promise<void> {
  if (compression === "none") {
    for await (const chunk of source()) {
      signal?.throwIfAborted();
      if (chunk.length > 0) await take(chunk);
    }
    return;
  }
  // Node's default of 16 KiB halves the throughput.
  const options = { chunkSize: BUFFER_BYTES, highWaterMark: BUFFER_BYTES };
  const zstdWindow = { params: { [zlib.ZSTD_d_windowLogMax]: 27 } };
  const transform =
    compression === "gzip" ? createGunzip(options) : createZstdDecompress({ ...options, ...zstdWindow });
  const sink = async (unpacked: AsyncIterable<Uint8Array>) => {
    for await (const chunk of unpacked) await take(chunk);
  };
  await pipeline(source, transform, sink, signal === undefined ? {} : { signal });
}

function isZlibError(error: unknown): boolean {
  const code = (error as NodeJS.ErrnoException | undefined)?.code ?? "";
  return (
    code.startsWith("Z_") || code.startsWith("ZSTD_") || code.startsWith("ERR_ZSTD") || code === "ERR_BUFFER_TOO_LARGE"
  );
}

/** An EROFS image that is written sequentially, then patched and sealed. */
class OutputFile {
  readonly #handle: FileHandle;
  readonly #budget: Budget;
  #buffer = Buffer.allocUnsafeSlow(BUFFER_BYTES);
  #used = 0;
  #full: Buffer<ArrayBuffer>[] = [];
  readonly #free: Buffer<ArrayBuffer>[] = [];
  #written = 0;
  #size = 0;

  constructor(handle: FileHandle, budget: Budget) {
    this.#handle = handle;
    this.#budget = budget;
  }

  get size(): number {
    return this.#size;
  }

  append(bytes: Uint8Array): void {
    this.#budget.take(bytes.length);
    this.#size += bytes.length;
    for (let rest = bytes; rest.length > 0; ) {
      const piece = rest.subarray(0, BUFFER_BYTES - this.#used);
      this.#buffer.set(piece, this.#used);
      this.#used += piece.length;
      rest = rest.subarray(piece.length);
      if (this.#used === BUFFER_BYTES) this.#turn();
    }
  }

  #turn(): void {
    this.#full.push(this.#buffer.subarray(0, this.#used));
    if (this.#full.length > FULL_MAX) this.#drainSync();
    // Buffers are reused, since new ones for each megabyte would keep the garbage collector busy.
    this.#buffer = this.#free.pop() ?? Buffer.allocUnsafeSlow(BUFFER_BYTES);
    this.#used = 0;
  }

  #drainSync(): void {
    for (const buffer of this.#full.splice(0)) {
      for (let done = 0; done < buffer.length; ) {
        done += writeSync(this.#handle.fd, buffer, done, buffer.length - done, this.#written + done);
      }
      this.#written += buffer.length;
      if (buffer.length === BUFFER_BYTES) this.#free.push(buffer);
    }
  }

  /** Writes the full buffers. */
  async drain(): Promise<void> {
    for (const buffer of this.#full.splice(0)) {
      await writeAll(this.#handle, buffer, this.#written);
      this.#written += buffer.length;
      if (buffer.length === BUFFER_BYTES) this.#free.push(buffer);
    }
  }

  async finish(patches: readonly Patch[]): Promise<void> {
    if (this.#used > 0) this.#turn();
    await this.drain();
    for (const { offset, bytes } of patches) await writeAll(this.#handle, bytes, offset);
  }

  /** Hashes the file during its fsync, writes the seal and fsyncs again. */
  async seal(): Promise<void> {
    const [hashed] = await Promise.all([hashSealed(this.#handle, this.#size), this.#handle.datasync()]);
    const block = new Uint8Array(hashed.first);
    sealSuperblock(block, hashed.hash);
    await writeAll(this.#handle, block, 0);
    await this.#handle.sync();
  }
}

async function writeAll(handle: FileHandle, bytes: Uint8Array, position: number): Promise<void> {
  for (let done = 0; done < bytes.length; ) {
    done += (await handle.write(bytes, done, bytes.length - done, position + done)).bytesWritten;
  }
}

/** Returns the hash of an image, with its first block as before it was sealed. */
async function hashSealed(
  handle: FileHandle,
  size: number,
): Promise<{ first: Uint8Array; seal: Uint8Array; hash: Uint8Array }> {
  const hash = createHash("sha256");
  const buffer = Buffer.allocUnsafe(BUFFER_BYTES);
  const { bytesRead } = await handle.read(buffer, 0, EROFS_BLOCK, 0);
  const first = new Uint8Array(buffer.subarray(0, bytesRead));
  if (first.length < EROFS_BLOCK) return { first, seal: first, hash: new Uint8Array(0) };
  const unsealed = unsealSuperblock(first);
  hash.update(unsealed.block);
  for (let at = EROFS_BLOCK; at < size; ) {
    const { bytesRead: count } = await handle.read(buffer, 0, BUFFER_BYTES, at);
    if (count === 0) break;
    hash.update(buffer.subarray(0, count));
    at += count;
  }
  return { first, seal: unsealed.seal, hash: hash.digest() };
}

/** Verifies an image and returns what is wrong with it, or undefined. */
export async function verifyLayerFile(path: string): Promise<string | undefined> {
  const handle = await open(path, "r").catch((error: NodeJS.ErrnoException) => error);
  if (handle instanceof Error) return `cannot be read (${handle.code})`;
  try {
    const { size } = await handle.stat();
    const { first, seal, hash } = await hashSealed(handle, size);
    const superblock = readSuperblock(first);
    if (!superblock.ok) return superblock.problem;
    if (superblock.blocks * EROFS_BLOCK !== size)
      return `is ${size} bytes long instead of ${superblock.blocks * EROFS_BLOCK}`;
    return Buffer.from(hash.subarray(0, SEAL_BYTES)).equals(seal) ? undefined : "its content is not what was written";
  } finally {
    await handle.close();
  }
}
