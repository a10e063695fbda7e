import { randomBytes } from "node:crypto";
import { mkdir, readdir, rename, rm, rmdir, writeFile } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { lockHolder, requireStopped } from "@keelson/etcd-stock";
import { syncPath, syncTree } from "@keelson/host/files";
import { ignoreMissing } from "@keelson/host/optional";
import { CoreError } from "@keelson/types";
import type { ServerConfig } from "../config.ts";
import { DataDirError } from "../core/errors.ts";
import { META, text } from "../core/keys.ts";
import { restoredDiskId } from "../core/peer-record.ts";
import { checkInitialCluster, type EtcdOptions, resolveConfig } from "../etcd-options.ts";
import { writeGenesis } from "../start/first-start.ts";
import { makeDirectories } from "../start/make-directories.ts";
import { dataDirError } from "../start/path-error.ts";
import { guardFromUpstream, setUpstreamAside } from "../start/set-aside.ts";
import { freeName, inspectDataDir, lastWrite, MIGRATED, PART, type UpstreamFiles } from "./data-dir-content.ts";
import { giveTo, ownerOf } from "./file-owner.ts";
import { type Imported, type ImportSource, importState, type OnProgress } from "./import-state.ts";

/** The new cluster, as configured by the flags of `etcd` with the same names. */
export type NewCluster = Required<
  Pick<EtcdOptions, "name" | "initialCluster" | "initialClusterToken" | "advertisePeerUrls">
> & {
  /** Names of the members that are learners. */
  readonly learners?: readonly string[];
};

/** Options for the existing content of the data directory. */
export interface ImportOptions {
  /** Whether to replace upstream etcd's data in `dataDir`, which is moved to `member/upstream`. */
  readonly replaceUpstream?: boolean;
}

/**
 * Creates the data directory of a member of a new cluster from the state of an upstream etcd. An existing directory is filled, not replaced, so
 * it can be a mount point. The store is created in `member/db.part-PID` and renamed to `member/db` when it is complete and synced. The next
 * attempt removes the files of a killed one.
 *
 * @throws DataDirError if `dataDir` is not empty or cannot be written @throws ConfigError
 */
export async function importDataDir(
  dataDir: string,
  cluster: NewCluster,
  source: ImportSource,
  onProgress: OnProgress = () => undefined,
  options: ImportOptions = {},
): Promise<Imported & { readonly replaced?: string | undefined }> {
  const config = resolveConfig(cluster, [], []);
  await checkInitialCluster(cluster, config);
  const content = await inspectDataDir(dataDir).catch(() => undefined);
  const upstream = options.replaceUpstream === true ? content?.upstream : undefined;
  if (content === undefined || upstream === undefined) await requireEmpty(dataDir);
  else if (upstream.database !== undefined) await requireStopped(upstream.database);
  const member = join(resolve(dataDir), "member");
  const part = join(member, `${PART}${process.pid}`);
  const owner = await ownerOf(upstream?.database ?? dataDir);
  let made: string | undefined;
  try {
    made = await makeDirectories(member);
    for (const left of content?.parts ?? []) await removePart(left);
    await mkdir(part, { mode: 0o700 });
    const imported = await fill(part, config, cluster.learners, source, onProgress);
    if (upstream !== undefined) await writeFile(join(part, MIGRATED), `${await lastWrite(upstream)}\n`);
    onProgress("verifying", 0, 1);
    await source.verified;
    onProgress("syncing", 0, 1);
    if (owner !== undefined) await giveTo(owner, part);
    await syncTree(part);
    const replaced = await install(part, member, upstream);
    if (owner !== undefined) await giveTo(owner, member);
    await syncPath(member);
    for (let path = member; path.length >= (made ?? member).length; path = dirname(path)) await syncPath(dirname(path));
    return { ...imported, ...(replaced === undefined ? {} : { replaced }) };
  } catch (cause) {
    await rm(part, { recursive: true, force: true }).catch(() => undefined);
    if (made !== undefined) await removeEmpty(member, made);
    if (cause instanceof CoreError) throw cause;
    throw await dataDirError(resolve(dataDir), cause);
  }
}

/** Moves the new store into place. After each step the directory has one complete set of data, or is refused by `checkDataDir`. */
async function install(part: string, member: string, upstream: UpstreamFiles | undefined): Promise<string | undefined> {
  const store = join(member, "db");
  const old = await freeName(`${store}.replaced`);
  await rename(store, old).catch(ignoreMissing);
  await rename(part, store);
  await syncPath(member);
  const replaced = upstream === undefined ? undefined : await setUpstreamAside(member);
  await guardFromUpstream(member);
  return replaced;
}

async function fill(
  part: string,
  config: ServerConfig,
  learners: NewCluster["learners"],
  source: ImportSource,
  onProgress: OnProgress,
): Promise<Imported> {
  const { store, revision, compactRevision, keys } = await importState(part, source, onProgress);
  await using _store = store;
  // Members restored from different snapshots by mistake thus get different positions, and Raft makes them equal.
  await writeGenesis(store, config, { index: revision, term: 1 }, learners);
  const disk = restoredDiskId(randomBytes(7).toString("hex"));
  await store.write([{ type: "put", key: META.disk, value: text(disk) }], { sync: true });
  return { revision, compactRevision, keys };
}

/** Refuses a directory with files, except `lost+found` of a new volume and those of a killed attempt. @throws DataDirError */
async function requireEmpty(dataDir: string): Promise<void> {
  const member = join(dataDir, "member");
  const [top, inMember] = await Promise.all([dataDir, member].map(readNames));
  const isFree = (name: string) => name === "lost+found" || name.startsWith(PART);
  if (top?.every((name) => name === "member" || name === "lost+found") && inMember?.every(isFree)) return;
  throw new DataDirError(`data-dir "${dataDir}" not empty or could not be read`, { dataDir });
}

async function readNames(dir: string): Promise<string[] | undefined> {
  return await readdir(dir).catch((error: NodeJS.ErrnoException) => (error.code === "ENOENT" ? [] : undefined));
}

/** Removes the files of a killed attempt. @throws DataDirError if the attempt is still running */
async function removePart(part: string): Promise<void> {
  const pid = await lockHolder(join(part, "LOCK"));
  if (pid !== undefined) throw new DataDirError(`process ${pid} is making this data directory: it has ${part} open`);
  await rm(part, { recursive: true, force: true });
}

/** Removes the directories from `path` up to `top` that are empty. */
async function removeEmpty(path: string, top: string): Promise<void> {
  for (let dir = path; dir.length >= top.length; dir = dirname(dir)) {
    try {
      await rmdir(dir);
    } catch {
      return;
    }
  }
}
