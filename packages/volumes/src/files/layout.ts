// Where the copies of a volume are. They share its file system, so that a rename can put them into its place.
import { lstat, rm, symlink } from "node:fs/promises";
import { dirname, join } from "node:path";
import { makeDirectories, replaceFile, syncPath } from "@keelson/host/files";
import { ignoreMissing, pathExists, readOptional } from "@keelson/host/optional";
import { readMountTable } from "@keelson/host/proc";
import type { VolumeRef } from "../core/index.ts";
import { checkId, isBelow, PROJECT_DIRECTORY, VOLUME_DIRECTORY } from "../core/paths.ts";
import { resolvePath } from "./resolve.ts";
import { removeTree, syncFileSystems } from "./tools.ts";

/** The part of a `Work` that names the files of an operation. */
export interface OperationFiles {
  readonly assignment: { readonly operation: string };
  readonly operationDirectory: string;
}

/** `absent`: an optional volume does not exist at the source. `installing`: the previous data is out of the way. */
type IncomingState = "sealed" | "absent" | "installing";
type CopyKind = "incoming" | "staging" | "old";

/** The volumes below each of these directories keep their copies in one place, where no service sees them. */
const SHARED_STORES = [
  [VOLUME_DIRECTORY, "."],
  [PROJECT_DIRECTORY, "."],
  ["/var/lib", ".keelson-"],
] as const;

/** Returns the path of an operation's copy of a volume. */
export function findCopy(kind: CopyKind, volume: VolumeRef, operation: string): string {
  const path = resolvePath(volume.path);
  const mounts = readMountTable().filter(({ mount }) => isBelow(path, mount));
  const [directory, prefix] = SHARED_STORES.map(([base, start]) => [resolvePath(base), start] as const).find(
    ([base]) => isBelow(path, base) && !mounts.some(({ mount }) => isBelow(mount, base)),
  ) ?? [dirname(path), ".keelson-"];
  return join(directory, prefix + kind, `${checkId(operation)}.${checkId(volume.id)}`);
}

/**
 * Creates the missing directories above a volume. On its earlier machine, one of them may have been all that kept other
 * accounts out, as a home directory often is. So the outermost is private, unless units need it for `StateDirectory=`.
 */
export async function makeParents(path: string): Promise<void> {
  const parent = dirname(path);
  let outermost = parent;
  while (!(await pathExists(dirname(outermost)))) outermost = dirname(outermost);
  const isPrivate = [VOLUME_DIRECTORY, PROJECT_DIRECTORY].includes(outermost) || !isBelow(outermost, "/var/lib");
  if (isPrivate) await makeDirectories(outermost, 0o700);
  await makeDirectories(parent, 0o755);
}

/** Creates the directory that will contain a copy. Only root can enter it. */
export async function makeStore(copy: string): Promise<void> {
  const store = dirname(copy);
  await makeParents(store);
  await makeDirectories(store, 0o700);
  await checkStore(copy);
}

/** @throws Error if the directory that contains a copy is a link or belongs to another user */
export async function checkStore(copy: string): Promise<void> {
  const found = await lstat(dirname(copy)).catch(ignoreMissing);
  if (found !== undefined && (!found.isDirectory() || found.uid !== process.getuid?.()))
    throw new Error(`${dirname(copy)} must be a directory that belongs to root: move it away and try again`);
}

/** Returns an empty directory for a temporary copy. A link `*.scratch` in the operation's directory lets `clean` find it, even after a power cut. */
export async function resetScratch(
  kind: Exclude<CopyKind, "old">,
  volume: VolumeRef,
  { assignment, operationDirectory }: OperationFiles,
): Promise<string> {
  const directory = findCopy(kind, volume, assignment.operation);
  const link = join(operationDirectory, `${volume.id}.${kind}.scratch`);
  await makeStore(directory);
  if (await pathExists(directory)) await removeTree(directory);
  await makeDirectories(operationDirectory, 0o700);
  await rm(link, { force: true });
  await symlink(directory, link);
  await syncPath(operationDirectory);
  await makeDirectories(directory, 0o700);
  return directory;
}

/** Returns the path that `install` renames into the place of a volume. */
export function findIncoming(volume: VolumeRef, work: OperationFiles): string {
  return join(findCopy("incoming", volume, work.assignment.operation), "data");
}

/** Deletes an earlier attempt and returns the incoming path, which does not exist yet. Its parent is private, and may be used for temporary files. */
export async function resetIncoming(volume: VolumeRef, work: OperationFiles): Promise<string> {
  await unsealIncoming(volume, work);
  return join(await resetScratch("incoming", volume, work), "data");
}

/** Makes the incoming data durable, and marks it as complete. */
export async function sealIncoming(volume: VolumeRef, work: OperationFiles): Promise<void> {
  const path = findIncoming(volume, work);
  const found = await lstat(path).catch(ignoreMissing);
  if (!found?.isDirectory() && !found?.isFile())
    throw new Error(`the new data for ${volume.path} is neither a directory nor a file`);
  await syncFileSystems([dirname(path)]);
  await writeIncomingState(volume, work, "sealed");
}

/** Marks the incoming data as incomplete. Call it before the data changes. */
export async function unsealIncoming(volume: VolumeRef, work: OperationFiles): Promise<void> {
  if ((await readIncomingState(volume, work)) === undefined) return;
  await rm(findStateFile(volume, work));
  await syncPath(work.operationDirectory);
}

export async function readIncomingState(volume: VolumeRef, work: OperationFiles): Promise<IncomingState | undefined> {
  return (await readOptional(findStateFile(volume, work))) as IncomingState | undefined;
}

export async function writeIncomingState(volume: VolumeRef, work: OperationFiles, state: IncomingState): Promise<void> {
  await makeDirectories(work.operationDirectory, 0o700);
  await replaceFile(findStateFile(volume, work), state);
}

function findStateFile({ id }: VolumeRef, { operationDirectory }: OperationFiles): string {
  return join(operationDirectory, `${checkId(id)}.state`);
}
