// The pull part of the OCI distribution API.
import { open } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import { pipeline } from "node:stream/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { type Descriptor, type ImageReference, parseReference } from "@keelson/oci";
import type { BlobStore } from "./blob-store.ts";
import { formatClusterRepository, PROGRESS_HEADER } from "./sources.ts";

/** Options of {@link serveDistribution}. */
export interface DistributionOptions {
  readonly store: BlobStore;
  /** Returns the full names of the images that the client may read. */
  readonly listReadable: () => Iterable<string>;
  /** Starts the download of an image if one is due, and reports whether one is running. */
  readonly download: (name: string) => boolean;
  /** Called after a blob was sent, whether or not the client accepted it. */
  readonly onSent: (blob: Descriptor) => void;
}

/** A request waits for 20 such intervals: for a download, or because the client has learned of a deploy before this server. */
const [POLL_MS, POLLS_MAX] = [100, 20];
/** Time after which a client that reads nothing is disconnected. */
const IDLE_MS = 120_000;

/** Answers a request for `/v2/…`. */
export async function serveDistribution(
  options: DistributionOptions,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const refuse = (status: number, code: string, message: string, headers = {}) =>
    void response.writeHead(status, headers).end(JSON.stringify({ errors: [{ code, message }] }));
  response.setHeader("Docker-Distribution-API-Version", "registry/2.0").setHeader("Content-Type", "application/json");
  if (request.method !== "GET" && request.method !== "HEAD")
    return refuse(405, "UNSUPPORTED", "the cluster's image store is read-only", { Connection: "close" });
  const path = (request.url ?? "").replace(/\?.*/, "").replaceAll(/%3a/gi, ":");
  if (path === "/v2/") return void response.end("{}");
  const [, repository, kind, wanted = ""] = /^\/v2\/(.+)\/(manifests|blobs|tags)\/([^/]+)$/.exec(path) ?? [];
  if (repository === undefined) return refuse(404, "UNSUPPORTED", "the cluster's image store has no such call");
  for (let polls = 0; !response.destroyed; polls++) {
    const images = listImages(options, repository);
    // The tag of an image that was deployed with a digest may have meant several images, so it is not offered.
    const tags = images.flatMap(({ tag = "", digest }) => (digest === undefined ? tag : []));
    if (kind === "tags" && images.length > 0)
      return void response.end(JSON.stringify({ name: repository, tags: tags.sort() }));
    const blob = findBlob(options.store, images, wanted);
    if (blob !== undefined) return await sendBlob(options, blob, request, response);
    const candidates = images.filter(({ tag, digest }) =>
      digest === undefined ? tag === wanted || wanted.includes(":") : digest === wanted,
    );
    const isDownloading = kind === "manifests" && candidates.some(({ name }) => options.download(name));
    const isKnown = images.some(({ tag, digest }) => (digest ?? tag) === wanted);
    if (kind === "manifests" && polls < POLLS_MAX && (isDownloading || !isKnown)) await sleep(POLL_MS);
    else if (isDownloading) {
      const headers = { "Retry-After": 1, [PROGRESS_HEADER]: options.store.receivedBytes };
      return refuse(429, "TOOMANYREQUESTS", "this server is still downloading the image", headers);
    } else {
      const code = kind === "blobs" ? "BLOB_UNKNOWN" : kind === "tags" ? "NAME_UNKNOWN" : "MANIFEST_UNKNOWN";
      return refuse(404, code, "this server has no copy of the image, or the image is not scheduled to your machine");
    }
  }
}

type NamedImage = ImageReference & { readonly name: string };

function listImages({ listReadable }: DistributionOptions, repository: string): NamedImage[] {
  const path = repository.slice(repository.indexOf("/"));
  return [...listReadable()]
    .flatMap((name) => (name.includes(path) ? { ...parseReference(name), name } : []))
    .filter((image) => formatClusterRepository(image) === repository);
}

/** Finds a blob by a digest or tag. Knowing a digest is not enough: the blob must belong to one of the images. */
function findBlob(store: BlobStore, images: readonly NamedImage[], wanted: string): Descriptor | undefined {
  for (const { name, tag, digest } of images) {
    const copy = store.copies.get(name);
    const sought = digest === undefined && tag === wanted ? copy?.root : wanted;
    const blob = copy?.blobs.find((one) => one.digest === sought);
    if (blob !== undefined) return blob;
  }
  return undefined;
}

async function sendBlob(
  { store, onSent }: DistributionOptions,
  blob: Descriptor,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  // Clients resume with this form. A server may ignore every other range.
  const start = Number(/^bytes=(\d+)-$/.exec(request.headers.range ?? "")?.[1] ?? 0);
  if (start > 0 && start >= blob.size)
    return void response.writeHead(416, { "Content-Range": `bytes */${blob.size}` }).end();
  response.setTimeout(IDLE_MS).writeHead(start > 0 ? 206 : 200, {
    "Content-Type": blob.mediaType,
    "Content-Length": blob.size - start,
    "Docker-Content-Digest": blob.digest,
    ...(start > 0 ? { "Content-Range": `bytes ${start}-${blob.size - 1}/${blob.size}` } : {}),
  });
  if (request.method === "HEAD") return void response.end();
  try {
    await using file = await open(store.locate(blob));
    // A truncated file would leave the client waiting for the rest.
    if ((await file.stat()).size !== blob.size) response.destroy();
    else await pipeline(file.createReadStream({ start }), response);
  } catch {
    // Either the client has left, or the file is damaged, which `onSent` finds out.
    response.destroy();
  }
  onSent(blob);
}
