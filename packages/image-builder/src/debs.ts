import { hash } from "node:crypto";
import { existsSync } from "node:fs";
import { constants, copyFile, link, mkdir, readdir, readFile, rename, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { syncPath } from "@keelson/host/files";
import type { Repo } from "@keelson/ostree";
import { readFact } from "./build-info.ts";
import { PackageLockError } from "./errors.ts";
import { type LockedPackage, type PackageLock, parseLock } from "./lock.ts";
import { runTool } from "./run-tool.ts";

// A store is a directory of .deb files that are named by their SHA-256. Debian's archives remove a version when it has a successor; with a store,
// a lock can still be installed.

/** Returns the path of a package in a store. */
export function debPath(store: string, { sha256 }: LockedPackage): string {
  return join(store, `${sha256}.deb`);
}

/** Returns the path of a package in the first store that has it. */
export function findDeb(stores: readonly string[], locked: LockedPackage): string | undefined {
  return stores.map((store) => debPath(store, locked)).find((each) => existsSync(each));
}

/** Moves the files that apt has downloaded, `NAME_VERSION_ARCHITECTURE.deb`, to a store on the same file system. Returns them by name. */
export async function keepDebs(downloads: string, store: string): Promise<Record<string, LockedPackage>> {
  await mkdir(store, { recursive: true });
  const packages: Record<string, LockedPackage> = {};
  for (const file of await readdir(downloads)) {
    const [name = "", version = ""] = decodeURIComponent(file).split("_");
    packages[name] = { version, sha256: hash("sha256", await readFile(join(downloads, file))) };
    await rename(join(downloads, file), debPath(store, packages[name]));
  }
  return packages;
}

/** Copies the packages of a lock to another store. Returns the names of those that neither store has. */
export async function copyDebs(lock: PackageLock, from: string, to: string): Promise<string[]> {
  await mkdir(to, { recursive: true });
  const missing: string[] = [];
  for (const [name, locked] of Object.entries(lock.packages)) {
    const [source, target] = [debPath(from, locked), debPath(to, locked)];
    if (existsSync(target)) continue;
    if (existsSync(source)) await linkOrCopy(source, target);
    else missing.push(name);
  }
  await syncPath(to);
  return missing;
}

/** Returns the packages from which a commit was built, if it names them. */
export async function lockOf(repo: Repo, commit: string): Promise<PackageLock | undefined> {
  const text = await readFact(repo, commit, "packages.json");
  return text === undefined ? undefined : parseLock(text, `packages.json of commit ${commit}`);
}

/** Removes the packages that none of the locks has, and returns their size. */
export async function pruneDebs(store: string, locks: readonly PackageLock[], isDryRun: boolean): Promise<number> {
  const keep = new Set(locks.flatMap(({ packages }) => Object.values(packages).map((each) => debPath(store, each))));
  let bytes = 0;
  for (const name of existsSync(store) ? await readdir(store) : []) {
    const path = join(store, name);
    if (!name.endsWith(".deb") || keep.has(path)) continue;
    bytes += (await stat(path)).size;
    if (!isDryRun) await rm(path);
  }
  return bytes;
}

/** Gives a file a second name, or copies it durably to another file system. */
export async function linkOrCopy(source: string, target: string): Promise<void> {
  await link(source, target).catch(async (error: NodeJS.ErrnoException) => {
    if (error.code === "EEXIST") return;
    if (error.code !== "EXDEV" && error.code !== "EPERM") throw error;
    await copyFile(source, `${target}.tmp`, constants.COPYFILE_FICLONE);
    await syncPath(`${target}.tmp`);
    await rename(`${target}.tmp`, target);
  });
}

/**
 * Creates an apt archive with exactly the packages of a lock in `directory`, and returns its line for sources.list. Returns undefined if the stores
 * lack a package.
 * @throws {PackageLockError} a file of a store is damaged
 */
export async function makeArchive(
  lock: PackageLock,
  stores: readonly string[],
  directory: string,
): Promise<string | undefined> {
  const files = Object.values(lock.packages).flatMap((locked) => {
    const path = findDeb(stores, locked);
    return path === undefined ? [] : [{ path, locked }];
  });
  if (files.length < Object.keys(lock.packages).length) return undefined;
  await mkdir(directory);
  const stanzas: string[] = [];
  for (const { path, locked } of files) {
    const content = await readFile(path);
    if (hash("sha256", content) !== locked.sha256) throw new PackageLockError(`${path} is damaged: delete it`);
    await linkOrCopy(path, debPath(directory, locked));
    const control = await runTool(["dpkg-deb", "--field", path]);
    stanzas.push(`${control}Filename: ./${locked.sha256}.deb\nSize: ${content.length}\nSHA256: ${locked.sha256}\n`);
  }
  const index = Buffer.from(stanzas.join("\n"));
  await writeFile(join(directory, "Packages"), index);
  // mmdebstrap selects the essential packages by the code name.
  const release = `Codename: ${lock.suite}\nDate: ${new Date(0).toUTCString()}\nSHA256:\n ${hash("sha256", index)} ${index.length} Packages\n`;
  await writeFile(join(directory, "Release"), release);
  // The checksums of the lock take the place of a signature.
  return `deb [trusted=yes] copy://${encodeURI(directory)} ./`;
}
