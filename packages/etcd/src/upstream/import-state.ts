import { fromBinary } from "@bufbuild/protobuf";
import { isV2Request, type UpstreamDatabase } from "@keelson/etcd-stock";
import { treeRecords, type V2Tree } from "@keelson/etcd-v2/store";
import { decodeUpstreamKey } from "@keelson/mvcc";
import { InternalRaftRequestSchema } from "@keelson/proto";
import { EMPTY_CONF_STATE, type Entry, encodeConfState } from "@keelson/raft";
import { type KvStore, openLevelStore, type WriteOp } from "@keelson/storage";
import { DataDirError } from "../core/errors.ts";
import { generationPrefix, idKey, join, KIND, kindKey } from "../core/keys.ts";
import { encodePosition } from "../core/records.ts";
import type { StateMachine } from "../core/state-machine.ts";
import { AppliedStore } from "../member/applied-store.ts";
import { loadState } from "../member/state-loader.ts";
import { authRecords } from "./auth-records.ts";
import { buildGeneration, type OnProgress } from "./build-generation.ts";

export type { OnProgress };

/** Size of the changes that are collected in memory before they are written. */
const BATCH_BYTES = 4 * 1024 * 1024;
/** Size of the write buffer: larger than a server's, so that fewer tables are merged. */
const WRITE_BUFFER_BYTES = 64 * 1024 * 1024;
const RECORDS_PER_LOOK = 1_000;
/** Log position during the import. The log of the new cluster starts at a later one. */
const START = { index: 1, term: 1 };

/** The state to import. */
export interface ImportSource {
  /** Database of an upstream member, or a snapshot. */
  readonly db: UpstreamDatabase;
  /** Entries of the source's log that its database does not have. */
  readonly entries: readonly Entry[];
  /** The v2 keys of an upstream data directory. Default: those in the database, if it is a snapshot of this etcd. */
  readonly v2Keys?: V2Tree | undefined;
  /**
   * Number by which to increase the revision. All earlier revisions are compacted. A client that has seen revisions after the snapshot thus never sees
   * the same number with another content.
   */
  readonly bumpRevision: number;
  /** Resolves when the source is known to be whole. The state is read meanwhile, and used afterwards. */
  readonly verified?: Promise<void>;
}

/** Summary of the imported state. */
export interface Imported {
  /** Revision at which the new cluster continues. */
  readonly revision: number;
  /** Revisions below this one cannot be read; 0 if all can. */
  readonly compactRevision: number;
  /** Number of existing keys, without their history. */
  readonly keys: number;
}

/** The new store, still open. */
export interface ImportedStore extends Imported {
  readonly store: KvStore;
}

/**
 * Creates the store of a member from the state of an upstream etcd, which becomes generation 1. Every record gets a checksum, and the keys a
 * hash, which the new member verifies at its start. The caller writes the identity of the member, without which the store is incomplete.
 *
 * @param path an empty directory
 */
export async function importState(path: string, source: ImportSource, onProgress: OnProgress): Promise<ImportedStore> {
  const { db, bumpRevision, entries } = source;
  const compactRevision = bumpRevision > 0 ? latestRevision(db) + bumpRevision : db.compaction.revision;
  const { revision, keys, meta } = await buildGeneration(path, START.index, db, compactRevision, onProgress);
  // Verifies the written records, as the member does at its start.
  const store = await openLevelStore(path, { verifyTables: false, writeBufferBytes: WRITE_BUFFER_BYTES });
  try {
    await store.write([...meta, ...recordsOf(db), ...v2Records(source)].map(toOp), { sync: false });
    if (entries.length === 0) return { store, revision, compactRevision, keys };
    const { mvcc } = await replayAll(store, entries, onProgress);
    return { store, revision: mvcc.revision, compactRevision: mvcc.compactRevision, keys: mvcc.keys };
  } catch (error) {
    await store.close();
    throw error;
  }
}

type Pair = readonly [key: Uint8Array, value: Uint8Array];

/** Returns the few records that are neither keys nor leases. */
function recordsOf(db: UpstreamDatabase): Pair[] {
  return [
    ...db.alarms().map(({ memberId, alarm }): Pair => [idKey(KIND.alarm, memberId, alarm), new Uint8Array(0)]),
    ...authRecords(db.auth()),
    [kindKey(KIND.applied), encodePosition(START)],
    [kindKey(KIND.confState), encodeConfState(EMPTY_CONF_STATE)],
  ];
}

function v2Records({ db, v2Keys }: ImportSource): Pair[] {
  if (v2Keys === undefined) return db.v2Records();
  // The index grows by one, so that a watch that has missed the last change fails, and its client reads the keys again.
  return v2Keys.entries.length === 0 ? [] : treeRecords({ ...v2Keys, index: v2Keys.index + 1 });
}

function toOp([key, value]: Pair): WriteOp {
  return { type: "put", key: join(generationPrefix(START.index), key), value };
}

/** Loads the written state and applies the entries of the source's log that its database does not have. */
async function replayAll(store: KvStore, entries: readonly Entry[], onProgress: OnProgress): Promise<StateMachine> {
  const applied = new AppliedStore(store, START.index);
  onProgress("checking", 0, 1);
  const state = await loadState(store, applied, { clusterId: 0n, memberId: 0n });
  for (const [i, entry] of entries.entries()) {
    replay(state, entry);
    if (applied.dirtyBytes > BATCH_BYTES) await applied.flush();
    if (i % RECORDS_PER_LOOK === 0) onProgress("replaying the log", i, entries.length);
  }
  await applied.flush();
  return state;
}

/** Returns the last revision. Reads only the pages of the database, not the records on them. */
function latestRevision(db: UpstreamDatabase): number {
  let latest = Math.max(1, db.compaction.revision);
  for (const page of db.recordPages()) latest = Math.max(latest, decodeUpstreamKey(page.key(page.count - 1)).main);
  return latest;
}

/** Applies an entry of upstream's log. Ignores requests about its members and versions, which do not apply to the new cluster. */
function replay(state: StateMachine, entry: Entry): void {
  if (entry.type !== "EntryNormal" || entry.data.length === 0 || isV2Request(entry.data)) return;
  const request = fromBinary(InternalRaftRequestSchema, entry.data);
  const { clusterMemberAttrSet, clusterVersionSet, downgradeInfoSet, downgradeVersionTest, authenticate } = request;
  if (clusterMemberAttrSet ?? clusterVersionSet ?? downgradeInfoSet ?? downgradeVersionTest ?? authenticate) return;
  const { error } = state.apply(request, START, 0);
  if (error?.code !== "ERR_UNSUPPORTED") return; // upstream refused it as well
  throw new DataDirError(
    `entry ${entry.index} of the log is a request that this version does not know: stop the old server with SIGTERM, then try again`,
    { index: entry.index },
    { cause: error },
  );
}
