// Looks at directories and files on either computer.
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

/** Files that are larger than $2 count by their sizes. */
const CHECKSUM = `if [ -f "$1" ]; then sha256sum <"$1"; exit; fi
{ if [ -d "$1" ]; then cd "$1"; find -L . -type f '(' -size "+$2" -printf '%s %p\\n' -o -exec sha256sum {} + ')'; fi; } | LC_ALL=C sort | sha256sum`;

/** Returns what a computer has at a path. @throws CommandError */
export async function probe(computer: Computer, given: string): Promise<Probe> {
  const [path = given, kind, mount] = (await computer.run(PROBE, [given])).split("\0");
  return { path, kind: kind as Probe["kind"], isMountPoint: mount === "1" };
}

export const hasFiles = ({ kind }: Probe): boolean => kind === "file" || kind === "directory";

/**
 * Reports whether a path of Docker's computer has the same names and contents as one of this machine.
 * @param isBulk whether it may be a whole disk, whose large files are compared only by their sizes
 * @throws CommandError
 */
export async function hasSameFiles(docker: Computer, theirs: string, ours: string, isBulk: boolean): Promise<boolean> {
  const limit = isBulk ? "256k" : "1024G";
  return (await docker.run(CHECKSUM, [theirs, limit])) === (await THIS_MACHINE.run(CHECKSUM, [ours, limit]));
}
