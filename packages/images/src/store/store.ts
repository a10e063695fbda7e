import { readFile, rm, stat } from "node:fs/promises";
import { syncPath } from "@keelson/host/files";
import { ignoreMissing } from "@keelson/host/optional";
import {
  CONFIG_BYTES_MAX,
  type Digest,
  digestFileName,
  formatReference,
  type ImageConfig,
  type ImageReference,
  ImageReferenceError,
  isDigest,
  isVerifiable,
  type LayerLimits,
  type Platform,
  parseConfig,
  parseReference,
} from "@keelson/oci";
import { findServers, pullFromAnySource } from "../cluster/pull.ts";
import { verifyBytes } from "../registry/blob.ts";
import type { PullSecurity, RegistryClient } from "../registry/client.ts";
import type { PolicyFile } from "../registry/policy-file.ts";
import { sources } from "../sources/archive.ts";
import { remoteSource } from "../sources/remote.ts";
import { ImageInUseError, ImageNotFoundError, StoreError } from "./errors.ts";
import { verifyLayerFile } from "./layer-file.ts";
import { fileSize, layerFileName, STORE_ROOT, StoreLayout } from "./layout.ts";
import { findOrigin, Receipts } from "./origins.ts";
import { type PutOptions, putImage } from "./put.ts";
import { type ImageRecord, type NameRecord, Records } from "./records.ts";
import type { ImageProgress, ImageSource } from "./source.ts";
import { sweep } from "./sweep.ts";

/** Options of {@link openImageStore}. */
export interface ImageStoreOptions {
  /** Default /var/lib/rkt. */
  readonly root?: string;
  /** Registry client. Without it the store can only import images. */
  readonly client?: RegistryClient;
  /** Decides what images may be pulled and imported. Default: all. */
  readonly policy?: PolicyFile | undefined;
  /** The file in which fleetd lists servers with copies of images. They are tried before the registry. Default: none. */
  readonly clusterSourcesFile?: string;
  /** Returns the ids of images and the diff ids of layers that pods need. Called before anything is removed. */
  readonly inUse?: () => Promise<Iterable<Digest>>;
  /** Maximum size of the store in bytes. Default: limited only by the disk. */
  readonly bytesMax?: number;
  /** Number of bytes that the store leaves free on the disk. Default 64 MiB. */
  readonly reserveBytes?: number;
  readonly limits?: LayerLimits;
  /** Called for each part of a new image that is invalid or unsafe and was left out, and for each server of the cluster that failed. */
  readonly onWarning?: (text: string) => void;
}

/** Options of a pull or import. Unless {@link PullSecurity} is set, nothing is allowed. */
export interface StoreRequest extends Partial<PullSecurity> {
  readonly signal?: AbortSignal;
  readonly onProgress?: (event: ImageProgress) => void;
  /** Default: the platform of this machine. */
  readonly platform?: Platform;
  /** Number of layers that are fetched concurrently. Default 3. */
  readonly parallel?: number;
}

/** Options of an import. */
export interface ImportRequest extends StoreRequest {
  /** Name for the only image of an archive, or for those that have none in it, or only a tag. */
  readonly name?: string;
}

/** A complete image in the store. */
export interface StoredImage {
  /** Digest of the config. */
  readonly id: Digest;
  readonly manifestDigest: Digest;
  /** Full names, sorted. */
  readonly names: readonly string[];
  readonly config: ImageConfig;
  /** Layers from the base up. `size` is that of the EROFS file in bytes. */
  readonly layers: readonly { readonly diffId: Digest; readonly erofsPath: string; readonly size: number }[];
  /** Total size of its layers in bytes. Other images may share them. */
  readonly size: number;
  /** RFC 3339. */
  readonly importedAt: string;
}

/** A damaged file of the store. */
export interface StoreDamage {
  readonly path: string;
  readonly problem: string;
  /** Ids of the affected images. */
  readonly images: readonly Digest[];
}

const MACHINE: Readonly<Record<string, string>> = {
  x64: "amd64",
  arm64: "arm64",
  arm: "arm",
  riscv64: "riscv64",
  ppc64: "ppc64le",
  s390x: "s390x",
};

/** Returns the platform of this machine. */
export function thisPlatform(): Platform {
  return { os: "linux", architecture: MACHINE[process.arch] ?? process.arch };
}

/** Opens a store and creates its directories. @throws StoreError */
export async function openImageStore(options: ImageStoreOptions = {}): Promise<ImageStore> {
  const layout = new StoreLayout(options.root ?? STORE_ROOT);
  await layout.prepare();
  return new ImageStore(layout, options);
}

/**
 * The images of a machine: one EROFS file for each layer, the images' documents, and names. Several processes can use a store concurrently,
 * without a lock or an index: its directories define its content.
 */
export class ImageStore {
  readonly #layout: StoreLayout;
  readonly #records: Records;
  readonly #options: ImageStoreOptions;
  readonly #putting = new Map<Digest, Promise<void>>();

  /** Private; use {@link openImageStore}. */
  constructor(layout: StoreLayout, options: ImageStoreOptions) {
    this.#layout = layout;
    this.#records = new Records(layout);
    this.#options = options;
  }

  get root(): string {
    return this.#layout.root;
  }

  /**
   * Pulls an image by name. Layers that the store has from the same repository are not fetched again.
   *
   * @throws ImageReferenceError, RegistryError, ContentError, LayerError, PlatformError, ImageDocumentError, StoreFullError. The store is then
   *   unchanged, except that complete layers stay after a network error.
   */
  async pull(name: string, request: StoreRequest = {}): Promise<StoredImage> {
    const { client } = this.#options;
    if (client === undefined)
      throw new StoreError("this image store has no registry client: images can only be imported");
    return await client.byName(name, (reference) => this.#pull(client, reference, request));
  }

  async #pull(client: RegistryClient, reference: ImageReference, request: StoreRequest): Promise<StoredImage> {
    this.#options.policy?.checkImage(reference);
    const platform = request.platform ?? thisPlatform();
    const { clusterSourcesFile, onWarning } = this.#options;
    const name = formatReference(reference);
    const cluster = await findServers(clusterSourcesFile, reference);
    const isUpdate =
      cluster.servers.length > 0 &&
      reference.digest === undefined &&
      (await this.list()).some(({ names }) => names.includes(name));
    const receipts = new Receipts(this.#layout, findOrigin(reference));
    const readKnown = async (id: Digest) =>
      (await receipts.has(digestFileName(id))) ? await this.#knownConfig(id) : undefined;
    return await pullFromAnySource({ ...request, ...cluster, client, reference, isUpdate, onWarning }, async (from) => {
      const source = await remoteSource({ ...from, platform, readKnown, signal: request.signal });
      return await this.#put(source, [name], request, receipts);
    });
  }

  /** Returns the id of the image that a name has in its registry now, without fetching layers. @throws like {@link pull} */
  async latest(name: string, signal?: AbortSignal): Promise<Digest> {
    const { client } = this.#options;
    if (client === undefined) throw new StoreError("this image store has no registry client");
    const reference = parseReference(name);
    return await client.anywhere(reference, {}, async (endpoint) => {
      const { manifest } = await client.resolve(reference, endpoint, thisPlatform(), signal);
      return manifest.config.digest;
    });
  }

  /** Gives a name to an image of the store, and takes it from the image that {@link get} finds by it. @throws ImageNotFoundError */
  async tag(id: string, name: string): Promise<void> {
    const image = await this.get(id);
    const full = this.#named(name, await this.#records.names())?.name ?? formatReference(parseReference(name));
    await this.#records.writeName({ version: 1, name: full, id: image.id, manifest: image.manifestDigest });
  }

  /** Imports the images of an OCI layout in a directory. @throws like {@link pull}, and ArchiveError */
  async importLayout(path: string, request: ImportRequest = {}): Promise<StoredImage[]> {
    return await this.#import(path, "layout", request);
  }

  /** Imports the images of an oci-archive or docker-archive (`docker save`), compressed or not. @throws like {@link pull}, and ArchiveError */
  async importArchive(path: string, request: ImportRequest = {}): Promise<StoredImage[]> {
    return await this.#import(path, "archive", request);
  }

  async #import(path: string, kind: "layout" | "archive", request: ImportRequest): Promise<StoredImage[]> {
    const { name, signal, platform = thisPlatform() } = request;
    const result: StoredImage[] = [];
    await using found = await sources(path, kind, { name, platform, signal, scratch: this.#layout.directory("tmp") });
    await this.#options.policy?.checkFile(found.transport, path);
    for (const { source, names } of found.images) result.push(await this.#put(source, names, request));
    return result;
  }

  async #put(
    source: ImageSource,
    names: readonly string[],
    request: StoreRequest,
    receipts?: Receipts,
  ): Promise<StoredImage> {
    const options: PutOptions = {
      names,
      receipts,
      limits: this.#options.limits ?? {},
      parallel: request.parallel ?? 3,
      bytesMax: this.#options.bytesMax ?? Number.POSITIVE_INFINITY,
      reserveBytes: this.#options.reserveBytes ?? 64 * 1024 * 1024,
      signal: request.signal,
      onProgress: request.onProgress,
      onWarning: this.#options.onWarning,
    };
    await this.#inTurn(source.id, () => putImage(this.#layout, this.#records, source, options));
    const stored = await this.#load(source.id);
    if (stored === undefined) throw new StoreError(`the image ${source.id} was removed while it was pulled`);
    return stored;
  }

  /** Adds an image, one call at a time for each image, so that two apps of one pod do not fetch the same layers twice. */
  async #inTurn(id: Digest, put: () => Promise<void>): Promise<void> {
    const before = this.#putting.get(id);
    const turn = before === undefined ? put() : before.catch(() => undefined).then(put);
    this.#putting.set(id, turn);
    try {
      await turn;
    } finally {
      if (this.#putting.get(id) === turn) this.#putting.delete(id);
    }
  }

  /** Returns all complete images, newest first. */
  async list(): Promise<StoredImage[]> {
    const names = await this.#records.names();
    const images: StoredImage[] = [];
    for (const record of await this.#records.images()) {
      const image = await this.#complete(record, names);
      if (image !== undefined) images.push(image);
    }
    return images.sort((a, b) => (a.importedAt < b.importedAt ? 1 : -1));
  }

  /** Finds an image by name, digest or prefix of its id. @throws ImageNotFoundError */
  async get(nameOrId: string): Promise<StoredImage> {
    const id = await this.#find(nameOrId);
    const image = await this.#load(id);
    if (image === undefined) {
      throw new ImageNotFoundError(
        `the image ${nameOrId} is there, but not all of its layers: pull or import it again`,
        { id },
      );
    }
    await this.#records.touch(id);
    return image;
  }

  async #find(nameOrId: string): Promise<Digest> {
    const ids = (await this.#records.images()).map((record) => record.id);
    const names = await this.#records.names();
    // `app:v1` is also a valid digest, with an algorithm named app.
    if (isDigest(nameOrId) && isVerifiable(nameOrId)) {
      const found = ids.find((id) => id === nameOrId) ?? (await this.#byManifest(nameOrId));
      if (found !== undefined) return found;
    } else {
      const named = this.#named(nameOrId, names);
      if (named !== undefined && ids.includes(named.id)) return named.id;
      // `rkt` prints ids as `sha256-<hex>`.
      const hex = /^(?:sha256[-:])?([0-9a-f]{4,64})$/.exec(nameOrId)?.[1];
      const short = hex === undefined ? [] : ids.filter((id) => id.startsWith(`sha256:${hex}`));
      if (short.length === 1 && short[0] !== undefined) return short[0];
      if (short.length > 1) {
        throw new ImageNotFoundError(`${nameOrId} is the beginning of several ids: ${short.join(", ")}`, { nameOrId });
      }
    }
    throw new ImageNotFoundError(
      `there is no image ${nameOrId} here (rkt image list shows what there is; rkt fetch gets more)`,
      { nameOrId },
    );
  }

  /** Returns the record that a name denotes. A short name can stand for several. */
  #named(name: string, names: readonly NameRecord[]): NameRecord | undefined {
    const candidates = this.#options.client?.localNames(name) ?? [name];
    return candidates.map((each) => findName(each, names)).find((record) => record !== undefined);
  }

  async #byManifest(digest: Digest): Promise<Digest | undefined> {
    return (await this.#records.images()).find((record) => record.manifest === digest)?.id;
  }

  /**
   * Removes an image with its names and the layers that no other image has. Returns the number of bytes freed.
   *
   * @throws ImageNotFoundError, ImageInUseError
   */
  async remove(nameOrId: string): Promise<{ readonly id: Digest; readonly freedBytes: number }> {
    const id = await this.#find(nameOrId);
    if ((await this.#usedImages()).has(id)) {
      throw new ImageInUseError(`the image ${nameOrId} is needed by a pod: remove that first (rkt list, rkt rm)`, {
        id,
      });
    }
    const record = await this.#records.image(id);
    await this.#forget(id);
    const files = record?.diffIds.map(layerFileName) ?? [];
    const only = new Set([
      ...files,
      digestFileName(id),
      ...(record === undefined ? [] : [digestFileName(record.manifest)]),
    ]);
    const freedBytes = await this.#sweep(0, only);
    return { id, freedBytes };
  }

  /**
   * Removes images that no pod uses and that were last used more than `graceMs` ago (default a day), then unreferenced files of that age.
   * The images that `keep` names stay; unknown names are ignored.
   */
  async gc(
    options: { readonly graceMs?: number; readonly keep?: readonly string[] } = {},
  ): Promise<{ readonly removed: readonly Digest[]; readonly freedBytes: number }> {
    const graceMs = options.graceMs ?? 24 * 3_600_000;
    const used = await this.#usedImages();
    for (const name of options.keep ?? []) {
      try {
        used.add(await this.#find(name));
      } catch (error) {
        if (!(error instanceof ImageNotFoundError)) throw error;
      }
    }
    const removed: Digest[] = [];
    for (const { id } of await this.#records.images()) {
      const touched = (await stat(this.#layout.image(id)).catch(ignoreMissing))?.mtimeMs ?? 0;
      if (used.has(id) || (graceMs > 0 && Date.now() - touched < graceMs)) continue;
      await this.#forget(id);
      removed.push(id);
    }
    return { removed, freedBytes: await this.#sweep(graceMs, undefined) };
  }

  /** Verifies all files, or those of one image, and returns the damaged ones. `remove` also removes them, so that a pull fetches them again. */
  async verify(options: { readonly image?: string; readonly remove?: boolean } = {}): Promise<StoreDamage[]> {
    const one = options.image === undefined ? undefined : await this.#find(options.image);
    const records = (await this.#records.images()).filter((record) => one === undefined || record.id === one);
    const users = new Map<string, Digest[]>();
    const use = (path: string, id: Digest) => users.set(path, [...(users.get(path) ?? []), id]);
    for (const { id, manifest, diffIds } of records) {
      for (const diffId of new Set(diffIds)) use(this.#layout.layer(diffId), id);
      use(this.#layout.blob(id), id);
      use(this.#layout.blob(manifest), id);
    }
    const damages: StoreDamage[] = [];
    for (const [path, images] of users) {
      const problem = path.endsWith(".erofs") ? await verifyLayerFile(path) : await verifyBlob(path);
      if (problem !== undefined) damages.push({ path, problem, images });
    }
    if (options.remove === true) await this.#removeDamaged(damages);
    return damages;
  }

  async #removeDamaged(damages: readonly StoreDamage[]): Promise<void> {
    for (const { path } of damages) await rm(path, { force: true });
    for (const name of ["layers", "blobs"] as const) await syncPath(this.#layout.directory(name));
  }

  async #forget(id: Digest): Promise<void> {
    // Names are removed first: a name without an image is worse than an image without a name.
    for (const name of await this.#records.names()) if (name.id === id) await this.#records.removeName(name.name);
    await this.#records.removeImage(id);
    for (const name of ["names", "images"] as const) await syncPath(this.#layout.directory(name));
  }

  async #usedImages(): Promise<Set<Digest>> {
    return new Set((await this.#options.inUse?.()) ?? []);
  }

  async #sweep(graceMs: number, only: ReadonlySet<string> | undefined): Promise<number> {
    const alsoUsed = async () => [...(await this.#usedImages())].flatMap((d) => [layerFileName(d), digestFileName(d)]);
    return await sweep(this.#layout, this.#records, { alsoUsed, graceMs, only });
  }

  async #load(id: Digest): Promise<StoredImage | undefined> {
    const record = await this.#records.image(id);
    return record === undefined ? undefined : await this.#complete(record, await this.#records.names());
  }

  /** Returns an image, or undefined when a layer or the config is missing. */
  async #complete(record: ImageRecord, names: readonly NameRecord[]): Promise<StoredImage | undefined> {
    const config = await this.#knownConfig(record.id);
    if (config === undefined) return undefined;
    const layers: StoredImage["layers"][number][] = [];
    for (const diffId of record.diffIds) {
      const erofsPath = this.#layout.layer(diffId);
      const size = await fileSize(erofsPath);
      if (size === undefined) return undefined;
      layers.push({ diffId, erofsPath, size });
    }
    return {
      id: record.id,
      manifestDigest: record.manifest,
      names: names.filter((name) => name.id === record.id).map((name) => name.name),
      config: parseConfig(config, { platform: thisPlatform() }),
      layers,
      size: layers.reduce((sum, layer) => sum + layer.size, 0),
      importedAt: record.importedAt,
    };
  }

  /** Returns a config from the store if its digest matches. */
  async #knownConfig(id: Digest): Promise<Uint8Array | undefined> {
    const bytes = await readFile(this.#layout.blob(id)).catch(ignoreMissing);
    if (bytes === undefined || bytes.length > CONFIG_BYTES_MAX) return undefined;
    try {
      verifyBytes(bytes, { digest: id, size: bytes.length });
      return bytes;
    } catch {
      return undefined;
    }
  }
}

function findName(text: string, names: readonly NameRecord[]): NameRecord | undefined {
  try {
    const reference = parseReference(text);
    const full = formatReference(reference);
    const found = names.find((record) => record.name === full);
    if (found !== undefined || reference.digest === undefined) return found;
    // `name@digest` also matches an image that was pulled as `name:tag`.
    const bare = formatReference({ registry: reference.registry, repository: reference.repository });
    return names.find((r) => r.manifest === reference.digest && r.name.replace(/(:[^:/@]+)?(@.*)?$/, "") === bare);
  } catch (error) {
    if (error instanceof ImageReferenceError) return undefined;
    throw error;
  }
}

async function verifyBlob(path: string): Promise<string | undefined> {
  const bytes = await readFile(path).catch((error: NodeJS.ErrnoException) => error);
  if (bytes instanceof Error) return `cannot be read (${bytes.code})`;
  const digest = path.slice(path.lastIndexOf("/") + 1).replace("-", ":");
  try {
    verifyBytes(bytes, { digest: digest as Digest, size: bytes.length });
    return undefined;
  } catch {
    return "its content does not match its name";
  }
}
