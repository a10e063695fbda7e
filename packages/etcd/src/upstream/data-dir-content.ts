import { lstat, readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { listOptional } from "@keelson/host/optional";
import { storeDir } from "../start/store-dir.ts";

/** Prefix of the temporary directory in `member/` in which a store is created. */
export const PART = "db.part-";
/** File in a store that replaced upstream's data in the same directory. It holds the time of the last write to that data. */
export const MIGRATED = "MIGRATED-FROM-UPSTREAM";

/** Paths of upstream etcd's data. Parts can be missing: the log may be elsewhere, the database lost. */
export interface UpstreamFiles {
  /** `member/snap/db` */
  readonly database?: string;
  /** The directory with the write-ahead log. */
  readonly log?: string;
  /** A snapshot of the v2 store. */
  readonly snapshot?: string;
}

/** Content of a data directory. */
export interface DataDirContent {
  /** Whether there is a store of Keelson. */
  readonly hasStore: boolean;
  readonly upstream: UpstreamFiles | undefined;
  /** Whether the store was converted from the present version of upstream's data. */
  readonly isMigrated: boolean;
  /** Stores whose restore or migration has not finished. */
  readonly parts: readonly string[];
}

/**
 * Inspects a data directory without changing it.
 *
 * @param walDir directory of upstream etcd's log, if it was started with `--wal-dir`
 */
export async function inspectDataDir(dataDir: string, walDir = ""): Promise<DataDirContent> {
  const member = join(dataDir, "member");
  const [names, store, upstream] = await Promise.all([
    listOptional(member),
    listOptional(storeDir(dataDir)),
    findUpstream(member, walDir),
  ]);
  const isMigrated = upstream !== undefined && store.includes(MIGRATED) && (await isUnchanged(dataDir, upstream));
  return {
    hasStore: store.includes("KEELSON-STORE"),
    upstream,
    isMigrated,
    parts: names.filter((name) => name.startsWith(PART)).map((name) => join(member, name)),
  };
}

/**
 * Reports whether upstream's database has not been written since the migration. The log alone does not matter: it stays where it was if its
 * directory is a mount point or was given by `--wal-dir`.
 */
async function isUnchanged(dataDir: string, { database }: UpstreamFiles): Promise<boolean> {
  const migrated = await readFile(join(storeDir(dataDir), MIGRATED), "utf8");
  return (await latest(database === undefined ? [] : [database])) <= migrated.trim();
}

async function findUpstream(member: string, walDir: string): Promise<UpstreamFiles | undefined> {
  const snap = join(member, "snap");
  const inSnap = await listOptional(snap);
  const snapshot = inSnap.find((name) => name.endsWith(".snap"));
  const log = await findLog([join(member, "wal"), ...(walDir === "" ? [] : [walDir])]);
  const hasDatabase = inSnap.includes("db");
  if (!hasDatabase && snapshot === undefined && log === undefined) return undefined;
  return {
    ...(hasDatabase ? { database: join(snap, "db") } : {}),
    ...(snapshot === undefined ? {} : { snapshot: join(snap, snapshot) }),
    ...(log === undefined ? {} : { log }),
  };
}

async function findLog(dirs: readonly string[]): Promise<string | undefined> {
  for (const dir of dirs) if ((await listOptional(dir)).some((name) => name.endsWith(".wal"))) return dir;
  return undefined;
}

/** Returns the time of the last write to upstream's data. */
export async function lastWrite({ database, log }: UpstreamFiles): Promise<string> {
  const inLog = log === undefined ? [] : (await listOptional(log)).map((name) => join(log, name));
  return latest([...(database === undefined ? [] : [database]), ...inLog]);
}

/** Returns the time of the latest change of the files, in ISO 8601. */
export async function latest(files: readonly string[]): Promise<string> {
  const times = await Promise.all(
    files.map((file) =>
      stat(file).then(
        ({ mtimeMs }) => mtimeMs,
        () => 0,
      ),
    ),
  );
  return new Date(Math.max(0, ...times)).toISOString();
}

/** Returns `path`, or the first of `path.2`, `path.3`, … that does not exist. */
export async function freeName(path: string): Promise<string> {
  for (let i = 1; ; i++) {
    const name = i === 1 ? path : `${path}.${i}`;
    const isTaken = await lstat(name).then(
      () => true,
      () => false,
    );
    if (!isTaken) return name;
  }
}
