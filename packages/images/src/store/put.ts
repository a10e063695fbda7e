import { rename, rm, utimes } from "node:fs/promises";
import { join } from "node:path";
import { syncPath } from "@keelson/host/files";
import { type Digest, digestFileName, isVerifiable, type LayerLimits } from "@keelson/oci";
import { ContentError, RegistryError } from "../registry/errors.ts";
import { Budget } from "./budget.ts";
import { Claim } from "./claims.ts";
import { StoreError } from "./errors.ts";
import { scratchName, writeDurably } from "./files.ts";
import { verifyLayerBlob, writeLayerFile } from "./layer-file.ts";
import { fileSize, layerFileName, type StoreLayout } from "./layout.ts";
import type { Receipts } from "./origins.ts";
import type { Records } from "./records.ts";
import type { ImageProgress, ImageSource, SourceLayer } from "./source.ts";
import { removeScratch, sweep } from "./sweep.ts";

/** Options of {@link putImage}. */
export interface PutOptions {
  /** Full names of the image; empty for an image that only has its id. */
  readonly names: readonly string[];
  /** What the image's origin has delivered before. Undefined for an import, which may use every stored layer. */
  readonly receipts: Receipts | undefined;
  readonly limits: LayerLimits;
  /** Number of layers that are fetched concurrently. */
  readonly parallel: number;
  readonly bytesMax: number;
  readonly reserveBytes: number;
  readonly signal?: AbortSignal | undefined;
  readonly onProgress?: ((event: ImageProgress) => void) | undefined;
  /** Called for each part of a new image that is left out. */
  readonly onWarning?: ((text: string) => void) | undefined;
}

/** Number of attempts when a concurrent sweep removes a layer. */
const ROUNDS_MAX = 5;

/**
 * Adds an image to the store. Layers are written to a scratch directory and moved into the store when all are verified; then the documents, the
 * record and the names follow. After a crash the next sweep removes the partial files. A failure leaves nothing, except that complete layers
 * stay after a network error, for the next attempt.
 *
 * @throws ContentError, LayerError, StoreFullError, RegistryError
 */
export async function putImage(
  layout: StoreLayout,
  records: Records,
  source: ImageSource,
  options: PutOptions,
): Promise<void> {
  checkSource(source);
  await removeScratch(layout);
  if ((await records.image(source.id)) === undefined) reportWarnings(source, options);
  const fresh = new Set<string>();
  try {
    await using claim = new Claim(layout);
    await claim.add([...source.config.diffIds.map(layerFileName), digestFileName(source.id)]);
    const tarBytes = await fetchMissing(layout, source, options);
    for (const diffId of tarBytes.keys()) fresh.add(layerFileName(diffId));
    await writeDocuments(layout, records, source, { claim, tarBytes, names: options.names });
    await options.receipts?.add(digestFileName(source.id));
  } catch (error) {
    // The layers are valid, but the image could not be recorded.
    if (fresh.size > 0)
      await sweep(layout, records, { alsoUsed: async () => [], graceMs: 0, only: fresh }).catch(() => undefined);
    throw error;
  }
  options.onProgress?.({ kind: "done", id: source.id });
}

/** Maximum number of warnings for one config. */
const WARNINGS_MAX = 10;

function reportWarnings({ warnings }: ImageSource, { onWarning }: PutOptions): void {
  for (const text of warnings.slice(0, WARNINGS_MAX)) onWarning?.(text);
  if (warnings.length > WARNINGS_MAX)
    onWarning?.(`image config: ${warnings.length - WARNINGS_MAX} more fields ignored`);
}

/** Writes the documents, then the record that refers to them and the layers, then the names that refer to the record. */
async function writeDocuments(
  layout: StoreLayout,
  records: Records,
  source: ImageSource,
  { claim, tarBytes, names }: { claim: Claim; tarBytes: ReadonlyMap<Digest, number>; names: readonly string[] },
): Promise<void> {
  const { id } = source;
  const manifest = source.manifest(tarBytes);
  await claim.add([digestFileName(manifest.digest)]);
  const scratch = layout.directory("tmp");
  await writeDurably(layout.blob(id), source.configBytes, scratch);
  await writeDurably(layout.blob(manifest.digest), manifest.bytes, scratch);
  const importedAt = (await records.image(id))?.importedAt ?? new Date().toISOString();
  await records.writeImage({
    version: 1,
    id,
    manifest: manifest.digest,
    diffIds: [...source.config.diffIds],
    importedAt,
  });
  for (const name of names) await records.writeName({ version: 1, name, id, manifest: manifest.digest });
}

function checkSource(source: ImageSource): void {
  const { diffIds } = source.config;
  if (diffIds.length !== source.layers.length) {
    const text = `the image has ${source.layers.length} layers, but its config names ${diffIds.length}`;
    throw new ContentError("layers", text);
  }
  for (const diffId of diffIds) {
    if (!isVerifiable(diffId) || !diffId.startsWith("sha256:")) {
      throw new ContentError("diff-id", `${diffId}: layers of this kind of digest cannot be verified`);
    }
  }
}

/** Fetches the layers that the store lacks or has only from other origins. Returns the tar sizes of the new ones. */
async function fetchMissing(
  layout: StoreLayout,
  source: ImageSource,
  options: PutOptions,
): Promise<Map<Digest, number>> {
  const tarBytes = new Map<Digest, number>();
  const { onProgress } = options;
  const blobBytes = source.layers.reduce((sum, layer) => sum + layer.blobBytes, 0);
  onProgress?.({ kind: "resolved", id: source.id, layers: source.layers.length, blobBytes });
  const all = new Map(source.layers.map((layer) => [layer.diffId, layer]));
  for (let round = 0; round < ROUNDS_MAX; round++) {
    const missing: WantedLayer[] = [];
    for (const layer of all.values()) {
      const isStored = (await fileSize(layout.layer(layer.diffId))) !== undefined;
      const isDelivered = (await options.receipts?.has(layerFileName(layer.diffId))) ?? true;
      if (!isStored || !isDelivered) missing.push({ layer, isStored });
      else if (round === 0) {
        onProgress?.({ kind: "layer-exists", diffId: layer.diffId });
        await touchFile(layout.layer(layer.diffId));
      }
    }
    if (missing.length === 0) {
      // Also for layers that were there: the process that moved them may have been killed before its fsync.
      await syncPath(layout.directory("layers"));
      return tarBytes;
    }
    await fetchLayers(layout, missing, options, tarBytes);
  }
  throw new StoreError(`other processes removed layers of the image ${ROUNDS_MAX} times while it was pulled`);
}

/** Updates the time of last use, which garbage collection checks. */
async function touchFile(path: string): Promise<void> {
  const now = new Date();
  await utimes(path, now, now).catch(() => {});
}

/** A layer to fetch. If it is stored already, the download is only verified. */
interface WantedLayer {
  readonly layer: SourceLayer;
  readonly isStored: boolean;
}

async function fetchLayers(
  layout: StoreLayout,
  layers: readonly WantedLayer[],
  options: PutOptions,
  tarBytes: Map<Digest, number>,
): Promise<void> {
  const { signal, onProgress, onWarning } = options;
  const budget = await Budget.of(
    ["layers", "blobs", "tmp"].map((name) => join(layout.root, name)),
    options.bytesMax,
    options.reserveBytes,
  );
  // An unpacked layer is rarely smaller than its blob, so a blob that does not fit is not fetched.
  budget.check(layers.reduce((sum, { layer, isStored }) => sum + (isStored ? 0 : layer.blobBytes), 0));
  // The first failure aborts the other layers, and this waits for them.
  const stop = new AbortController();
  const both = signal === undefined ? stop.signal : AbortSignal.any([signal, stop.signal]);
  const done: { scratch: string; place: string }[] = [];
  const delivered: Digest[] = [];
  const pending = [...layers];
  const work = async () => {
    for (let next = pending.shift(); next !== undefined; next = pending.shift()) {
      const { layer, isStored } = next;
      const { diffId, blobBytes } = layer;
      const input = { diffId, blobBytes, chunks: counted(layer, both, onProgress) };
      if (isStored) {
        await verifyLayerBlob(input, budget, both);
        delivered.push(diffId);
        onProgress?.({ kind: "layer-exists", diffId });
        continue;
      }
      const scratch = join(layout.directory("tmp"), scratchName("layer"));
      const written = await writeLayerFile(scratch, input, options.limits, budget, both);
      delivered.push(diffId);
      done.push({ scratch, place: layout.layer(layer.diffId) });
      tarBytes.set(layer.diffId, written.tarBytes);
      if (written.skippedDevice !== undefined) {
        const example = JSON.stringify(written.skippedDevice);
        onWarning?.(`layer ${layer.diffId.slice(0, 19)}: left out device nodes outside of /dev, such as ${example}`);
      }
      onProgress?.({ kind: "layer-done", diffId: layer.diffId, size: written.size });
    }
  };
  let failure: { error: unknown } | undefined;
  const workers = Array.from({ length: Math.min(options.parallel, layers.length) }, () =>
    work().catch((error: unknown) => {
      failure ??= { error };
      pending.length = 0;
      stop.abort(error);
    }),
  );
  await Promise.all(workers);
  if (failure === undefined || isWorthKeeping(failure.error, signal)) {
    for (const { scratch, place } of done) await rename(scratch, place);
    for (const diffId of delivered) await options.receipts?.add(layerFileName(diffId));
  } else {
    for (const { scratch } of done) await rm(scratch, { force: true });
  }
  if (failure !== undefined) throw failure.error;
}

/** Reports whether complete layers stay after this error. They are verified, and the next attempt probably needs them. */
function isWorthKeeping(error: unknown, signal: AbortSignal | undefined): boolean {
  if (signal?.aborted === true) return true;
  return error instanceof RegistryError && ["unreachable", "server-error", "rate-limited"].includes(error.problem);
}

async function* counted(
  layer: SourceLayer,
  signal: AbortSignal,
  onProgress: ((event: ImageProgress) => void) | undefined,
): AsyncGenerator<Uint8Array> {
  let received = 0;
  for await (const chunk of layer.open(signal)) {
    received += chunk.length;
    onProgress?.({ kind: "layer-bytes", diffId: layer.diffId, received, total: layer.blobBytes });
    yield chunk;
  }
}
