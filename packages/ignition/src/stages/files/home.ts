import { cpSync, existsSync, lstatSync, readdirSync } from "node:fs";
import { chmod, rename, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { makeDirectories, syncPath } from "@keelson/host/files";
import { type Ids, setOwner } from "./access.ts";

type Log = (message: string) => void;

/** Returns a folder and everything below it. */
const pathsIn = (folder: string): readonly string[] =>
  ["", ...readdirSync(folder, { recursive: true, encoding: "utf8" })].map((name) => join(folder, name));

/** Creates a home directory with the files of a skeleton. */
export async function createHome(home: string, skeleton: string, owner: Ids, mode: number): Promise<void> {
  await makeDirectories(home, 0o755);
  if (existsSync(skeleton)) cpSync(skeleton, home, { recursive: true, verbatimSymlinks: true });
  for (const path of pathsIn(home)) await setOwner(path, owner);
  await chmod(home, mode);
}

/** Moves a home directory unless the new one exists, and gives its files to the new ids of their user, as usermod(8) does. */
export async function changeHome(from: string, old: Ids, home: string, now: Ids, log: Log): Promise<void> {
  if (from !== home && existsSync(from) && !existsSync(home)) {
    log(`moving the home directory ${from} to ${home}`);
    await makeDirectories(dirname(home));
    await rename(from, home);
    await syncPath(dirname(home));
  }
  if ((old.uid === now.uid && old.gid === now.gid) || !existsSync(home)) return;
  log(`changing the owner of files in ${home} from ${old.uid}:${old.gid} to ${now.uid}:${now.gid}`);
  for (const path of pathsIn(home)) {
    const { uid, gid } = lstatSync(path);
    await setOwner(path, { uid: uid === old.uid ? now.uid : uid, gid: gid === old.gid ? now.gid : gid });
  }
}

/**
 * Removes a home directory, unless another file system is mounted in it.
 *
 * @param owner user without whom it stays. Directories of root stay, too: accounts of the system name them.
 */
export async function removeHome(home: string, log: Log, owner?: number): Promise<void> {
  const found = lstatSync(home, { throwIfNoEntry: false });
  if (found === undefined || (owner !== undefined && (owner === 0 || found.uid !== owner))) return;
  const { dev } = lstatSync(dirname(home));
  if (!pathsIn(home).every((path) => lstatSync(path).dev === dev)) return;
  log(`removing the home directory ${home}`);
  await rm(home, { recursive: true });
}
