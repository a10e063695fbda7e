// Uploads the blobs of an image to a server of the cluster.
import { pipeline, Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { constants, createZstdCompress } from "node:zlib";
import { ApiError } from "@keelson/fleet/client";
import type { OutgoingBlob } from "@keelson/images/internal";
import type { ServicesClient } from "./client.ts";

/** Number of consecutive attempts that may fail without any progress, and the pause between them. */
const [ATTEMPTS_MAX, PAUSE_MS] = [30, 1_000];

export interface UploadOptions {
  readonly project: string;
  readonly signal: AbortSignal;
  /** Whether another server may get the blobs. The call that commits the image must then name it. */
  readonly mayRelay?: boolean;
  /** Receives the bytes that the server has got during this upload, and those that it lacked at its start. */
  readonly onProgress?: (sentBytes: number, totalBytes: number) => void;
}

/** What an upload had to send. */
export interface UploadResult {
  readonly blobs: readonly OutgoingBlob[];
  readonly bytes: number;
  /** The server that has the blobs, unless it is the one that the client talks to. */
  readonly server: string | undefined;
}

/** Sends the blobs that the server lacks. After a broken connection it continues where the server has stopped. @throws ApiError */
export async function uploadBlobs(
  services: ServicesClient,
  all: readonly OutgoingBlob[],
  { project, signal, mayRelay, onProgress }: UploadOptions,
): Promise<UploadResult> {
  const blobs = [...new Map(all.map((blob) => [blob.digest, blob])).values()];
  let first: UploadResult | undefined;
  for (let failures = 0, leastBytes = Number.POSITIVE_INFINITY; ; await sleep(PAUSE_MS, undefined, { signal })) {
    try {
      const choice = first === undefined ? { mayRelay } : { server: first.server };
      const { offsets, server } = await services.call("planPush", { project, blobs, ...choice });
      const missing = blobs.flatMap((blob, i) => (typeof offsets[i] === "number" ? { blob, offset: offsets[i] } : []));
      let leftBytes = missing.reduce((sum, { blob, offset }) => sum + blob.size - offset, 0);
      if (leftBytes < leastBytes) [failures, leastBytes] = [0, leftBytes];
      const { bytes } = (first ??= { blobs: missing.map(({ blob }) => blob), bytes: leftBytes, server });
      const count = (sent: number) => onProgress?.(bytes - (leftBytes -= sent), bytes);
      for (const { blob, offset } of missing)
        await sendBlob(services, blob, { project, offset, server, signal, count });
      return first;
    } catch (error) {
      const isTransient = error instanceof ApiError && [0, 503].includes(error.status);
      if (first === undefined || !isTransient || ++failures >= ATTEMPTS_MAX) throw error;
    }
  }
}

async function sendBlob(
  services: ServicesClient,
  blob: OutgoingBlob,
  options: { project: string; offset: number; server?: string; signal: AbortSignal; count: (bytes: number) => void },
): Promise<void> {
  const { project, offset, server, signal, count } = options;
  let readError: unknown;
  async function* read() {
    let position = 0;
    try {
      for await (const chunk of blob.open()) {
        const rest = chunk.subarray(Math.max(0, offset - position));
        position += chunk.length;
        if (rest.length > 0) yield rest;
        count(rest.length);
      }
    } catch (error) {
      readError = error;
      throw error;
    }
  }
  // The server stores a layer as the archive has it, so that its digest stays the same from one build to the next.
  const isPlain = blob.mediaType.endsWith(".tar");
  const plain = Readable.from(read(), { objectMode: false });
  const params = { [constants.ZSTD_c_compressionLevel]: 1 };
  const body = isPlain ? pipeline(plain, createZstdCompress({ params, chunkSize: 1 << 17 }), () => {}) : plain;
  const query = { project, digest: blob.digest, size: blob.size, offset, server };
  try {
    await services.upload("pushBlob", query, { body, signal, headers: isPlain ? { "Content-Encoding": "zstd" } : {} });
  } catch (error) {
    // A damaged archive is no reason to try again.
    throw body.errored === null ? error : (readError ?? error);
  } finally {
    body.destroy();
  }
}
