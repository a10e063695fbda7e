import { join } from "node:path";
import type { V2Tree } from "@keelson/etcd-v2/store";
import { pathExists } from "@keelson/host/optional";
import type { Entry } from "@keelson/raft";
import type { MemberId } from "@keelson/types";
import { UpstreamDatabase } from "./database.ts";
import { UpstreamDataError } from "./errors.ts";
import { lockHolder } from "./lock-holder.ts";
import type { UpstreamMember } from "./schema.ts";
import { readSnapFile } from "./snap-file.ts";
import { changesV2Store, V2Replay } from "./v2-replay.ts";
import { readWal } from "./wal.ts";

/** Contents of a data directory of upstream etcd. */
export interface UpstreamDataDir {
  /** The caller must dispose of it. */
  readonly db: UpstreamDatabase;
  readonly memberId: MemberId;
  /** Log entries that are not yet applied to the database, in order. */
  readonly entries: readonly Entry[];
  /** Number of these entries that are not known to be committed. A quorum may not have them. */
  readonly uncommitted: number;
  /** The members as the cluster listed them, which `db.members()` does not up to etcd 3.5. */
  readonly members: readonly UpstreamMember[];
  /** The keys of the v2 API. */
  readonly v2Keys: V2Tree;
  /** Whether users and roles of the v2 API protect these keys. */
  readonly hasV2Auth: boolean;
}

/** Reports whether `dir` looks like a data directory of upstream etcd. */
export async function isUpstreamDataDir(dir: string): Promise<boolean> {
  return (await pathExists(join(dir, "member", "snap", "db"))) && (await pathExists(join(dir, "member", "wal")));
}

/**
 * Opens the data directory of a stopped member without changing it.
 *
 * @param walDir directory of the write-ahead log, if the member uses `--wal-dir`
 * @throws UpstreamDataError @throws BboltError
 */
export async function openUpstreamDataDir(dir: string, walDir = join(dir, "member", "wal")): Promise<UpstreamDataDir> {
  const snap = join(dir, "member", "snap");
  if (!(await pathExists(join(snap, "db")))) {
    throw new UpstreamDataError(`${dir} is no data directory of etcd: it has no member/snap/db`, { dir });
  }
  await requireStopped(join(snap, "db"));
  let db = new UpstreamDatabase(join(snap, "db"));
  try {
    const { snapshotIndex } = await readWal(walDir, Number.MAX_SAFE_INTEGER);
    if (snapshotIndex > db.applied.index) {
      // The member stopped after it had received the leader's database and before it had renamed the file.
      const received = join(snap, `${snapshotIndex.toString(16).padStart(16, "0")}.snap.db`);
      if (!(await pathExists(received))) {
        const index = db.applied.index;
        throw new UpstreamDataError(
          `the database in ${snap} is at index ${index}, but the log begins after ${snapshotIndex}, and ${received} is missing: take another member's data directory`,
          { index, snapshotIndex },
        );
      }
      db[Symbol.dispose]();
      db = new UpstreamDatabase(received);
    }
    const { index: applied } = db.applied;
    // Since 3.6 the database has the true members, and there are no v2 keys.
    const hasV2Store = /^(?:3\.[0-5]\.|$)/.test(db.clusterVersion);
    const start = hasV2Store
      ? await readSnapFile(snap, snapshotIndex)
      : { logIndex: applied, tree: { index: 0, entries: [] } };
    const v2 = new V2Replay(start.tree, hasV2Store ? 1 : Number.POSITIVE_INFINITY);
    if (!hasV2Store) for (const member of db.members()) v2.addMember(member);
    const after = Math.min(start.logIndex, applied);
    const wal = await readWal(walDir, after, (entry) => entry.index > applied || changesV2Store(entry));
    const first = wal.entries[0]?.index ?? after + 1;
    if (first !== after + 1) {
      const before =
        after === applied ? "the database" : `the newest .snap file in ${snap}: copy the whole data directory`;
      throw new UpstreamDataError(`the log in ${walDir} has no entry ${after + 1}, which follows ${before}`, { first });
    }
    for (const entry of wal.entries) if (entry.index > start.logIndex) v2.apply(entry);
    const entries = wal.entries.filter((entry) => entry.index > applied);
    const uncommitted = entries.filter((entry) => entry.index > wal.hardState.commit).length;
    const { memberId } = wal;
    return { db, memberId, entries, uncommitted, members: v2.members(), v2Keys: v2.keys(), hasV2Auth: v2.hasAuth };
  } catch (error) {
    db[Symbol.dispose]();
    throw error;
  }
}

/** Checks that no process has locked the database, as upstream etcd does while it runs. @throws UpstreamDataError */
export async function requireStopped(database: string): Promise<void> {
  const pid = await lockHolder(database);
  if (pid === undefined) return;
  throw new UpstreamDataError(
    `process ${pid} has ${database} open: stop etcd first, or use a snapshot (etcdctl snapshot save)`,
    {
      database,
      pid,
    },
  );
}
