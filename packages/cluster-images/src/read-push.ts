// Finds out what a pushed image is from its own documents. A client's description could differ from what machines run,
// and later deploys by other users rely on the record.
import {
  CONFIG_BYTES_MAX,
  choosePlatform,
  type Descriptor,
  type Digest,
  MEDIA_TYPES,
  parseConfig,
  parseManifest,
} from "@keelson/oci";
import { type ImageConfig, ServiceError } from "@keelson/service-records/schemas";
import { describeForRecord } from "./core/config.ts";

type Blob = Pick<Descriptor, "mediaType" | "digest" | "size">;

/** The blobs that a project has uploaded for an image. Their digests and sizes are verified. */
export interface Upload {
  readonly root: Digest;
  readonly blobs: readonly Blob[];
  read(blob: Blob): Promise<Uint8Array>;
}

/** What the documents of an image say. */
export interface PushedContents {
  readonly contents: { root: Digest; blobs: Blob[]; architectures: string[] };
  readonly imageConfig: ImageConfig;
}

/** Maximum number of images in an index, each for one CPU architecture. */
const IMAGES_MAX = 10;

/**
 * Reads an image, or an index of images. The configuration is the one that a machine of the cluster would run.
 *
 * @param architectures the CPU architectures of the cluster
 * @throws ServiceError, or what @keelson/oci throws for an invalid document
 */
export async function readPush(upload: Upload, architectures: readonly string[]): Promise<PushedContents> {
  const uploaded = new Map(upload.blobs.map((blob) => [blob.digest, blob]));
  const used = new Map<Digest, Blob>();
  const use = ({ mediaType, digest, size }: Blob): Blob => {
    if (uploaded.get(digest)?.size !== size)
      throw new ServiceError(`the image refers to ${digest} with ${size} bytes, which is not among its blobs`);
    return used.getOrInsert(digest, { mediaType, digest, size });
  };
  const read = async (blob: Blob) => {
    if (blob.size > CONFIG_BYTES_MAX) throw new ServiceError(`${blob.digest} is too large for a document of an image`);
    return await upload.read(blob);
  };

  const stated = uploaded.get(upload.root);
  if (stated === undefined) throw new ServiceError(`the server lacks ${upload.root} of the image: push it again`);
  const top = parseManifest(await read(stated));
  const root = use({ ...stated, mediaType: top.mediaType ?? MEDIA_TYPES[top.kind][0] });
  const entries: readonly Descriptor[] = top.kind === "index" ? top.manifests : [root];
  if (entries.length > IMAGES_MAX) throw new ServiceError(`an index can have at most ${IMAGES_MAX} images`);

  const images = [];
  for (const entry of entries) {
    const manifest = parseManifest(await read(use(entry)), entry.mediaType);
    if (manifest.kind === "index") throw new ServiceError("an index cannot contain another index");
    for (const layer of manifest.layers) use(layer);
    const config = parseConfig(await read(use(manifest.config)));
    const { os, architecture } = config;
    if (entry.platform !== undefined && entry.platform.architecture !== architecture)
      throw new ServiceError(`the index lists an image for ${architecture} as one for ${entry.platform.architecture}`);
    images.push({ ...entry, config, platform: entry.platform ?? { os, architecture } });
  }

  const built = [...new Set(images.map(({ config }) => config.architecture))];
  const architecture = built.find((one) => architectures.includes(one));
  if (architecture === undefined)
    throw new ServiceError(`the image is built for ${built.join(", ")}, which no machine of the cluster has`);
  const chosen = top.kind === "index" ? choosePlatform(entries, { os: "linux", architecture }) : root;
  const image = images.find(({ digest }) => digest === chosen.digest);
  const imageConfig = image && describeForRecord(image.config);
  if (imageConfig === undefined)
    throw new ServiceError("the image has too many volumes, or a setting that is too long");
  return { contents: { root: root.digest, blobs: [...used.values()], architectures: built }, imageConfig };
}
