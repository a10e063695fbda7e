import type { UpstreamDatabase } from "@keelson/etcd-stock";
import { decodeUpstreamKey, encodeUpstreamKey, type ImportResult, MvccImport } from "@keelson/mvcc";
import { StoreBuilder } from "@keelson/storage";
import { generationPrefix, idKey, join, KIND } from "../core/keys.ts";
import { encodeLease } from "../core/records.ts";
import { GenerationTarget } from "./generation-target.ts";
import { type LaterPart, startLaterPart } from "./later-part.ts";
import { readChanges } from "./read-changes.ts";

/** Receives the progress: the current step, its finished part, and its total. */
export type OnProgress = (what: string, done: number, total: number) => void;

/** Size of a database from which on another thread saves more time than it takes to start. */
const PARTS_BYTES_MIN = 16 * 1024 * 1024;

interface BuildOptions {
  readonly compactRevision: number;
  readonly hidden?: Uint8Array | undefined;
  /** Imports the changes after one of the revisions. */
  readonly later?: LaterPart;
}

/**
 * Creates a store in an empty directory with the leases and keys of an upstream etcd, as a generation without any other records.
 *
 * @param compactRevision revisions that a compaction to this one has made unreadable are left out
 */
export async function buildGeneration(
  path: string,
  generation: number,
  db: UpstreamDatabase,
  compactRevision: number,
  onProgress: OnProgress,
): Promise<ImportResult> {
  const inParts = await buildInParts(path, generation, db, compactRevision, onProgress);
  if (inParts !== undefined) return inParts;
  // Each attempt creates its own tables. LevelDB removes those that its manifest does not name.
  const result = await buildOnce(path, generation, db, { compactRevision }, onProgress);
  if (result?.hidden === undefined) return result as ImportResult;
  return (await buildOnce(
    path,
    generation,
    db,
    { compactRevision, hidden: result.hidden },
    onProgress,
  )) as ImportResult;
}

/**
 * Imports the later half of the changes in another thread. Returns undefined if the database is small, or cannot be imported in parts: it is damaged,
 * which an import in one part reports exactly, or in the middle of a compaction.
 */
async function buildInParts(
  path: string,
  generation: number,
  db: UpstreamDatabase,
  compactRevision: number,
  onProgress: OnProgress,
): Promise<ImportResult | undefined> {
  // An increased revision hides all changes except the last one of each key.
  if (db.size < PARTS_BYTES_MIN || !db.compaction.done || compactRevision !== db.compaction.revision) return undefined;
  try {
    const middle = db.buckets().get("key")?.middle();
    if (middle === undefined) return undefined;
    const after = decodeUpstreamKey(middle).main - 1;
    await using later = startLaterPart({ path, generation, source: db.path, size: db.size, compactRevision, after });
    const result = await buildOnce(path, generation, db, { compactRevision, later }, onProgress);
    return result?.hidden === undefined ? result : undefined;
  } catch {
    return undefined;
  }
}

/** Returns undefined if the changes of `later` cannot be included. */
async function buildOnce(
  path: string,
  generation: number,
  db: UpstreamDatabase,
  { later, ...options }: BuildOptions,
  onProgress: OnProgress,
): Promise<ImportResult | undefined> {
  await using store = await StoreBuilder.create(path);
  const prefix = generationPrefix(generation);
  for (const lease of db.leases()) {
    store.put(join(prefix, idKey(KIND.lease, lease.id)), encodeLease(lease));
    if (store.isFull) await store.flush();
  }
  const target = new GenerationTarget(store, prefix);
  const task = new MvccImport({ ...options, target, prefix: KIND.mvcc, nameBytes: db.size / 4 });
  const range = later === undefined ? {} : { lt: encodeUpstreamKey(later.after + 1, 0) };
  const total = later === undefined ? db.size : db.size / 2;
  await readChanges(db.recordPages(range), { task, store }, range, (bytes) => onProgress("reading keys", bytes, total));
  const part = await later?.finish();
  if (later !== undefined && (part === undefined || !task.join(part.changes))) return undefined;
  const result = task.finish();
  if (result.hidden === undefined) await store.finish(part?.tables);
  return result;
}
