import {
  type Digest,
  formatPlatform,
  formatReference,
  type ImageReference,
  type Platform,
  PlatformError,
  parseConfig,
  platformDistance,
} from "@keelson/oci";
import type { RegistryClient } from "../registry/client.ts";
import { ContentError } from "../registry/errors.ts";
import type { Endpoint } from "../registry/mirrors.ts";
import type { ImageSource, SourceLayer } from "../store/source.ts";

/** Options of {@link remoteSource}. */
export interface RemoteRequest {
  readonly client: RegistryClient;
  readonly endpoint: Endpoint;
  readonly reference: ImageReference;
  readonly platform: Platform;
  /** Returns a config that the store already has from the image's origin. */
  readonly readKnown: (id: Digest) => Promise<Uint8Array | undefined>;
  readonly signal: AbortSignal | undefined;
}

/** Opens an image of a registry as a source for the store. Manifest and config are fetched and verified at once, layers later. */
export async function remoteSource(request: RemoteRequest): Promise<ImageSource> {
  const { client, endpoint, reference, platform, signal } = request;
  const image = await client.resolve(reference, endpoint, platform, signal);
  const { config: descriptor, layers } = image.manifest;
  const known = await request.readKnown(descriptor.digest);
  if (known !== undefined && known.length !== descriptor.size) {
    throw new ContentError(
      "size",
      `${descriptor.digest} has ${known.length} bytes, but the manifest states ${descriptor.size}`,
    );
  }
  const configBytes = known ?? (await client.readSmall(endpoint, descriptor, signal));
  const warnings: string[] = [];
  const config = parseConfig(configBytes, { platform, onWarning: (text) => warnings.push(text) });
  if (platformDistance(platform, config) === undefined) {
    const text = `${formatReference(reference)} is for ${formatPlatform(config)}, but this machine is ${formatPlatform(platform)}`;
    throw new PlatformError(text, { platform });
  }
  if (config.diffIds.length !== layers.length) {
    throw new ContentError(
      "layers",
      `the manifest has ${layers.length} layers, but the config names ${config.diffIds.length}`,
    );
  }
  return {
    id: descriptor.digest,
    config,
    warnings,
    configBytes,
    layers: config.diffIds.map((diffId, i): SourceLayer => {
      const layer = layers[i];
      if (layer === undefined) throw new ContentError("layers", `layer ${i} is missing`);
      return { diffId, blobBytes: layer.size, open: (s) => client.readBlob(endpoint, layer, s) };
    }),
    manifest: () => ({ digest: image.digest, bytes: image.manifestBytes }),
  };
}
