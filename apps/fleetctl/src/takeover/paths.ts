// Looks at directories and files on either computer.
import { randomUUID } from "node:crypto";
import { posix } from "node:path";
import { unnamedVolumeTarget } from "@keelson/unit";
import { type Computer, THIS_MACHINE } from "./computer.ts";

export interface Probe {
  /** The path without links. */
  readonly path: string;
  readonly kind: "directory" | "empty directory" | "file" | "missing" | "other";
  readonly isMountPoint: boolean;
}

const PROBE = `path=$(realpath -m -- "$1") mount=
if [ -f "$path" ]; then kind=file; elif [ ! -e "$path" ]; then kind=missing; elif [ ! -d "$path" ]; then kind=other
elif [ -n "$(ls -AU "$path" | head -c 1)" ]; then kind=directory; else kind='empty directory'; fi
if mountpoint -q "$path"; then mount=1; fi
printf '%s\\0' "$path" "$kind" "$mount"`;

/**
 * Prints a checksum of a file or a directory. Files that are larger than $2 count by their sizes and times. A link that
 * leads nowhere may still work inside a container. With $3, the owners of private files count, too.
 */
const CHECKSUM = `owners() { [ -z "$1" ] || find -L "$2" ! -perm -o=r -printf '%U %G %m %P\\n'; }
if [ -f "$1" ]; then sha256sum <"$1"; owners "$3" "$1"; exit; fi
{
  [ -d "$1" ] || exit 0
  cd "$1"
  find -L . -type f '(' -size "+$2" -printf '%s %Ts %p\\n' -o -exec sha256sum {} + ')' -o -type l -printf '%p -> %l\\n'
  owners "$3" .
} | LC_ALL=C sort | sha256sum`;

/** Returns what a computer has at a path. @throws CommandError */
export async function probe(computer: Computer, given: string): Promise<Probe> {
  const [path = given, kind, mount] = (await computer.run(PROBE, [given])).split("\0");
  return { path, kind: kind as Probe["kind"], isMountPoint: mount === "1" };
}

/** Returns what this machine has in the place of a volume. rkt marks an unnamed volume that is not in use with a file. */
export async function probeVolume(path: string): Promise<Probe> {
  const found = await probe(THIS_MACHINE, path);
  return found.kind === "file" && unnamedVolumeTarget(path) !== undefined ? { ...found, kind: "missing" } : found;
}

export const hasFiles = ({ kind }: Probe): boolean => kind === "file" || kind === "directory";

export interface Likeness {
  /** Whether a container mounts it as it is, and so needs the same owners. */
  readonly isMounted?: boolean;
  /** Whether it may be a whole disk, whose large files are not read. */
  readonly isBulk?: boolean;
}

/** Reports whether a path of Docker's computer has the same files as one of this machine. @throws CommandError */
export async function hasSameFiles(
  docker: Computer,
  theirs: string,
  ours: string,
  { isMounted, isBulk }: Likeness,
): Promise<boolean> {
  const options = [isBulk ? "256k" : "1024G", isMounted ? "owners" : ""];
  return (await docker.run(CHECKSUM, [theirs, ...options])) === (await THIS_MACHINE.run(CHECKSUM, [ours, ...options]));
}

/**
 * Reports whether a path of Docker's computer and one of this machine are the same, as on a file server that both have
 * mounted. It finds out by creating a file here for a moment. @throws CommandError
 */
export async function isSharedWith(docker: Computer, theirs: Probe, ours: Probe): Promise<boolean> {
  if (theirs.kind !== ours.kind || ours.kind === "missing" || ours.kind === "other") return false;
  const suffix = `.keelson-${randomUUID()}`;
  const locate = ({ kind, path }: Probe) => (kind === "file" ? path + suffix : posix.join(path, suffix));
  await THIS_MACHINE.run('touch "$1"', [locate(ours)]);
  try {
    return (await probe(docker, locate(theirs))).kind === "file";
  } finally {
    await THIS_MACHINE.run('rm "$1"', [locate(ours)]);
  }
}
