// Reads the image of an archive as the blobs that a client pushes.
import { createHash } from "node:crypto";
import { stat } from "node:fs/promises";
import {
  type Descriptor,
  type Digest,
  type ImageConfig,
  type Platform,
  PlatformError,
  parseConfig,
  parseManifest,
  sniffCompression,
} from "@keelson/oci";
import { sha256 } from "../registry/blob.ts";
import { ArchiveError } from "../store/errors.ts";
import type { ImageSource, SourceLayer } from "../store/source.ts";
import { type FoundImages, sources } from "./archive.ts";

/** A blob, and a way to read it from its start. */
export interface OutgoingBlob extends Pick<Descriptor, "mediaType" | "digest" | "size"> {
  open(): AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
}

/** An image for one CPU architecture. It is readable until it is disposed. */
export interface OutgoingImage extends AsyncDisposable {
  /** The full names that the archive gives it. */
  readonly names: readonly string[];
  readonly architecture: string;
  readonly config: ImageConfig;
  readonly manifest: OutgoingBlob;
  /** The configuration and the layers. */
  readonly blobs: readonly OutgoingBlob[];
}

const TYPE = "application/vnd.oci.image";

function describeBytes(mediaType: string, bytes: Uint8Array): OutgoingBlob {
  return { mediaType, digest: sha256(bytes), size: bytes.length, open: () => [bytes] };
}

const describeDocument = (mediaType: string, fields: object): OutgoingBlob =>
  describeBytes(mediaType, Buffer.from(JSON.stringify({ schemaVersion: 2, mediaType, ...fields })));

/** Returns the index of an image that was built for several architectures. */
export function createIndex(images: readonly OutgoingImage[]): OutgoingBlob {
  const manifests = images.map(({ manifest, architecture }) => ({
    ...manifest,
    platform: { os: "linux", architecture },
  }));
  return describeDocument(`${TYPE}.index.v1+json`, { manifests });
}

/** Returns an image for each CPU architecture that has only one plain layer, and no program. */
export function describeLayerImages(
  blob: Omit<OutgoingBlob, "mediaType" | "digest"> & { digest: string },
): OutgoingImage[] {
  const layer = { mediaType: `${TYPE}.layer.v1.tar`, ...blob, digest: blob.digest as Digest };
  return ["amd64", "arm64"].map((architecture) => {
    const rootfs = { type: "layers", diff_ids: [layer.digest] };
    const bytes = Buffer.from(JSON.stringify({ architecture, os: "linux", rootfs }));
    const config = describeBytes(`${TYPE}.config.v1+json`, bytes);
    return {
      names: [],
      architecture,
      config: parseConfig(bytes),
      manifest: describeDocument(`${TYPE}.manifest.v1+json`, { config, layers: [layer] }),
      blobs: [config, layer],
      [Symbol.asyncDispose]: async () => {},
    };
  });
}

/**
 * Opens the only image in an OCI layout, or in an archive of `docker save` or `podman save`, for the first architecture that it has.
 *
 * @param scratch a directory in which a compressed archive is unpacked
 * @throws ArchiveError, ImageDocumentError, ContentError, PlatformError
 */
export async function openOutgoingImage(
  path: string,
  options: { architectures: readonly string[]; scratch: string; signal: AbortSignal },
): Promise<OutgoingImage> {
  const { architectures, ...request } = options;
  const kind = path !== "-" && (await stat(path)).isDirectory() ? "layout" : "archive";
  let problem: unknown;
  for (const architecture of architectures) {
    const platform: Platform = { os: "linux", architecture };
    const found = await sources(path, kind, { ...request, name: undefined, platform }).catch((error: unknown) => {
      if (!(error instanceof PlatformError)) throw error;
      problem ??= error;
    });
    if (found === undefined) continue;
    try {
      return { ...(await describeImage(path, found)), architecture, [Symbol.asyncDispose]: found[Symbol.asyncDispose] };
    } catch (error) {
      await found[Symbol.asyncDispose]();
      throw error;
    }
  }
  throw problem;
}

async function describeImage(path: string, { images, transport }: FoundImages) {
  const [image, ...others] = images;
  if (image === undefined || others.length > 0)
    throw new ArchiveError(`${path} contains ${images.length} images: save each one to an archive of its own`);
  const { source, names } = image;
  for (const layer of source.layers) await requireLayer(layer);
  const documents = transport === "docker-archive" ? await describeSaved(source) : describeLayout(source);
  return { names, config: source.config, ...documents };
}

/** With containerd's image store, `docker save` can leave out layers and still succeed. @throws ArchiveError */
async function requireLayer(layer: SourceLayer): Promise<void> {
  for await (const _ of layer.open(undefined)) break;
}

function describeLayout(source: ImageSource): Pick<OutgoingImage, "manifest" | "blobs"> {
  const { bytes } = source.manifest(new Map());
  const document = parseManifest(bytes, undefined);
  if (document.kind !== "manifest") throw new ArchiveError("the archive has an index in place of a manifest");
  const layers = document.layers.map(({ mediaType, digest, size }, i) => ({
    mediaType,
    digest,
    size,
    open: () => source.layers[i]?.open(undefined) ?? [],
  }));
  const { mediaType = `${TYPE}.manifest.v1+json` } = JSON.parse(Buffer.from(bytes).toString());
  return {
    manifest: describeBytes(mediaType, bytes),
    blobs: [describeBytes(document.config.mediaType, source.configBytes), ...layers],
  };
}

/** The older format of `docker save` has no manifest. */
async function describeSaved(source: ImageSource): Promise<Pick<OutgoingImage, "manifest" | "blobs">> {
  const config = describeBytes(`${TYPE}.config.v1+json`, source.configBytes);
  const layers: OutgoingBlob[] = [];
  for (const layer of source.layers) layers.push(await describeLayer(layer));
  return { manifest: describeDocument(`${TYPE}.manifest.v1+json`, { config, layers }), blobs: [config, ...layers] };
}

/** Docker saves plain layers, whose digests the configuration lists. Other tools save compressed ones, which have to be read. */
async function describeLayer(layer: SourceLayer): Promise<OutgoingBlob> {
  const common = { size: layer.blobBytes, open: () => layer.open(undefined) };
  const hash = createHash("sha256");
  let compression: string | undefined;
  for await (const chunk of common.open()) {
    compression ??= sniffCompression(chunk);
    if (compression === "none") break;
    hash.update(chunk);
  }
  if ((compression ?? "none") === "none") return { ...common, mediaType: `${TYPE}.layer.v1.tar`, digest: layer.diffId };
  const digest = `sha256:${hash.digest("hex")}` as Digest;
  return { ...common, mediaType: `${TYPE}.layer.v1.tar+${compression}`, digest };
}
