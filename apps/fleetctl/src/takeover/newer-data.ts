// Finds out whether Docker has been used since a takeover left its data alone. The user may have given the takeover up.
import { createHash } from "node:crypto";
import { CommandError } from "../io.ts";
import { type Computer, THIS_MACHINE } from "./computer.ts";
import type { DockerContainer } from "./inventory.ts";
import { hasRunSince, isUndecided, listReturning, type TakeoverRecord } from "./record.ts";
import type { Site } from "./site.ts";
import type { Copy } from "./transfer.ts";

/** Prints a checksum of the names, sizes and times of the files at a path. */
const FINGERPRINT = `{ [ ! -e "$1" ] || find -H "$1" -ignore_readdir_race -type f -printf '%s %T@ %P\\0'; } | LC_ALL=C sort -z | sha256sum`;

const NO_FILES = createHash("sha256").digest("hex");

async function readFingerprint(computer: Computer, path: string): Promise<string> {
  const output = await computer.run(FINGERPRINT, [path]);
  return output.slice(0, NO_FILES.length);
}

/** Returns the value for `TakeoverRecord.fingerprints`. @throws CommandError */
export async function readFingerprints(docker: Computer, paths: readonly string[]): Promise<Record<string, string>> {
  const fingerprints: Record<string, string> = {};
  for (const path of paths) fingerprints[path] = await readFingerprint(docker, path);
  return fingerprints;
}

/** Reports whether Docker may have data that the cluster lacks. @throws CommandError */
export async function isDockerNewer(
  docker: Computer,
  record: TakeoverRecord,
  containers: readonly DockerContainer[],
): Promise<boolean> {
  if (hasRunSince(record, containers)) return true;
  // A container that was removed no longer says whether it has run. Only the files can tell then.
  const existing = new Set(containers.map(({ id }) => id));
  if (record.containers.every(({ id }) => existing.has(id))) return false;
  return (await listChanged(docker, record)).length > 0;
}

/** Returns the copies whose files have changed on Docker's side, in the direction to Docker. @throws CommandError */
export async function listChanged(docker: Computer, record: TakeoverRecord): Promise<Copy[]> {
  const changed: Copy[] = [];
  for (const copy of listReturning(record)) {
    const earlier = record.fingerprints?.[copy.to];
    if (earlier === undefined) continue;
    const present = await readFingerprint(docker, copy.to);
    if (present === earlier || present === NO_FILES) continue;
    // An interrupted way back may already have put our copy there.
    if (present !== (await readFingerprint(THIS_MACHINE, copy.from))) changed.push(copy);
  }
  return changed;
}

/**
 * Reports whether the user gives an unfinished takeover or way back up, so that nothing is copied to Docker.
 * @throws CommandError if both sides may have newer data, and the user has not chosen
 */
export async function keepsDockerData(
  { project, docker }: Pick<Site, "project" | "docker">,
  record: TakeoverRecord,
  forgetData: readonly string[],
): Promise<boolean> {
  if (!isUndecided(record)) return false;
  if (forgetData.includes(`${project}:cluster`)) return true;
  if (forgetData.includes(`${project}:docker`)) return false;
  const names = (await listChanged(docker, record)).map(({ name }) => name);
  if (names.length === 0) return false;
  throw new CommandError(
    `Docker may have newer data of ${project} than the cluster, because ${names.join(" and ")} has changed there since the interrupted command. To keep all of Docker's data, add --forget-data ${project}:cluster. To replace it with the cluster's, add --forget-data ${project}:docker`,
  );
}
