// Finds what a container has written or deleted outside of its mounts. A takeover loses these changes, in both
// directions.
import { quoteShellWord } from "@keelson/types";
import { isScratchPath } from "@keelson/unit";
import { isBelow, isWithin } from "@keelson/volumes/copy";
import { type Computer, DOCKER, THIS_MACHINE } from "./computer.ts";
import type { DockerContainer } from "./inventory.ts";

/** Files that programs create again by themselves, and those that the runtime provides. */
const DISPOSABLE =
  /\/docker-init$|\.pid$|\/(?:__pycache__|\.cache)(?:\/|$)|^\/(?:\.dockerenv|etc\/(?:hosts|hostname|resolv\.conf|localtime|mtab))$/;

/**
 * Prints the mode in hexadecimal, the time of the last write, the size, the owner and the name of each file that it
 * reads from its input.
 */
const DESCRIBE = `cd "$1" 2>/dev/null && xargs -0 -r stat --printf '%f %Y %s %u %n\\0' -- 2>/dev/null || :`;

/**
 * Prints the type, mode, time of the last write, size, owner and name of each change in the writable layers of a
 * service, which outlast its replicas. A character device marks a deletion. Only private directories are listed.
 */
const LIST_LAYERS = `for layer in "$1"@*/*/; do
  [ -d "$layer/upper" ] || continue
  printf 'layer\\0'
  find "$layer/upper" -ignore_readdir_race -mindepth 1 '(' -type c,f,l -o -type d ! -perm -o=rx ')' -printf '%y %m %Ts %s %U /%P\\0'
done`;

/** Lists the directories in those layers with the attribute that marks one which hides the image's. */
const LIST_DIRECTORIES = `for layer in "$1"@*/*/; do
  cd "$layer/upper" 2>/dev/null || continue
  find . -ignore_readdir_race -mindepth 1 -type d -print0 |
    tar --xattrs --xattrs-include='*.overlay.opaque' --ignore-failed-read --no-recursion --null -T - -cf - |
    LC_ALL=C tar --xattrs --xattrs-include='*' --quoting-style=literal -tvvf -
done`;

/** The time of the last write in seconds, and the permissions. */
export interface Stamp {
  readonly seconds: number;
  readonly mode: number;
  /** An archive does not have the size of a link. */
  readonly size?: number | undefined;
  readonly owner?: number;
}

/** By path. */
type Stamps = ReadonlyMap<string, Stamp>;

/** Reports whether somebody has taken away a permission to read or to enter, for example to close an installer. */
function isClosed(original: Stamp | undefined, { mode, owner }: Stamp): boolean {
  if (original === undefined) return false;
  const hasLostBits = (original.mode & ~mode & 0o555) !== 0;
  const isPrivate = (mode & 0o004) === 0;
  const hasGoneToRoot = owner === 0 && (original.owner ?? 0) !== 0;
  return hasLostBits || (isPrivate && hasGoneToRoot);
}

/**
 * Many entrypoints run chown or chmod, which makes a file of the image a change. Such a file is harmless if it still has
 * exactly the time and the size that it has in the image.
 */
function isHarmless(original: Stamp | undefined, present: Stamp, isFileOrLink: boolean): boolean {
  if (isClosed(original, present)) return false;
  if (!isFileOrLink) return true;
  return original?.seconds === present.seconds && (original.size === undefined || original.size === present.size);
}

/** An entrypoint may give a directory to the application's user alone, as that of MariaDB does. */
const isOpenToApplication = ({ owner, mode }: Stamp): boolean => owner !== 0 && (mode & 0o500) === 0o500;

const isOutside = (path: string, targets: readonly string[]): boolean =>
  !isScratchPath(path) && !DISPOSABLE.test(path) && !targets.some((target) => isWithin(path, target));

/** The runtime itself creates the directories above a mount point. */
const isLoose = (path: string, targets: readonly string[]): boolean =>
  isOutside(path, targets) && !targets.some((target) => isBelow(target, path));

const formatChange = (path: string, isDeleted: boolean): string => (isDeleted ? `${path} (deleted)` : path);

/** @param name of the container or the service @param program copies files out of it */
export function explainLooseFiles(name: string, files: readonly string[], program: string): string {
  return `${name} has changed files outside of its volumes, and these changes would be lost: ${files.join(", ")}. Copy any data into a volume with ${program}, and repeat deletions and changes of permissions in the image. Then, or if the container repeats these changes when it starts, add --forget-data ${quoteShellWord(name)}`;
}

/**
 * Returns what a service's replicas on this machine have changed outside of their mounts, or undefined if none of them
 * has run here.
 * @param targets the mount points, for which the runtime creates empty files
 * @param readOriginals returns the files of the image
 */
export async function listLayerFiles(
  service: string,
  targets: readonly string[],
  readOriginals: () => Promise<Stamps>,
  directory = "/var/lib/rkt/pods/kept",
): Promise<string[] | undefined> {
  const output = await THIS_MACHINE.run(LIST_LAYERS, [`${directory}/${service}`]);
  if (output === "") return undefined;
  const lines = output.matchAll(/([cdfl]) (\d+) (-?\d+) (\d+) (\d+) (\/[^\0]*)\0/g);
  const entries = Array.from(lines, ([, type, mode = "", seconds, size, owner, path = "/"]) => ({
    path,
    type,
    stamp: { seconds: Number(seconds), mode: Number.parseInt(mode, 8), size: Number(size), owner: Number(owner) },
  }));
  const loose = entries.filter(({ path, type }) => (type === "d" ? isOutside(path, targets) : isLoose(path, targets)));
  const directories = await THIS_MACHINE.run(LIST_DIRECTORIES, [`${directory}/${service}`]);
  const opaque = listOpaque(directories).filter((path) => isLoose(path, targets));
  if (loose.length + opaque.length === 0) return [];
  const originals = await readOriginals();
  const changes = loose.filter(
    ({ path, type, stamp }) => type === "c" || !isHarmless(originals.get(path), stamp, type !== "d"),
  );
  const emptied = opaque.filter((path) => originals.keys().some((original) => isBelow(original, path)));
  const names = changes.map(({ path, type }) => formatChange(path, type === "c"));
  return [...new Set([...names, ...emptied.map((path) => formatChange(`${path}/*`, true))])].toSorted();
}

/** Returns the directories that were created in a layer. If the image has one of them too, it was deleted first. */
function listOpaque(listing: string): string[] {
  const matches = listing.matchAll(/ \d\d:\d\d \.(\/.*)\/\n +x: \d+ \w+\.overlay\.opaque$/gm);
  return Array.from(matches, ([, path = "/"]) => path);
}

/** Returns the permissions in a text such as `rwxr-x---`. */
const parseMode = (text: string): number => Number.parseInt(text.replaceAll(/[-ST]/g, "0").replaceAll(/\D/g, "1"), 2);

/** Returns the files of a container, which need not be running. */
export async function readStamps(docker: Computer, { id }: DockerContainer): Promise<Stamps> {
  const list = "TZ=UTC LC_ALL=C tar -tvf - --full-time --numeric-owner --quoting-style=literal";
  const output = await docker.run(`${DOCKER} export "$1" | ${list}`, [id]);
  const lines = output.matchAll(
    /^(.)(\S{9})\S* +(\d+)\/\d+ +(\S+) (\d{4}-\d\d-\d\d) (\d\d:\d\d:\d\d)\S* +(.*?)\/?(?: (?:->|link to) .*)?$/gm,
  );
  const stamps = new Map<string, Stamp>();
  for (const [, type, mode = "", owner, size, day, time, name] of lines)
    stamps.set(`/${name}`, {
      seconds: Date.parse(`${day}T${time}Z`) / 1_000,
      mode: parseMode(mode),
      size: type === "-" ? Number(size) : undefined,
      owner: Number(owner),
    });
  return stamps;
}

/** Returns those of some paths that exist below a directory. */
async function describeFiles(docker: Computer, root: string, paths: readonly string[]) {
  const input = paths.map((path) => `.${path}\0`).join("");
  const output = input === "" ? "" : await docker.run(DESCRIBE, [root], { input });
  const lines = output.matchAll(/(\S+) (\S+) (\d+) (\d+) \.([^\0]*)\0/g);
  return Array.from(lines, ([, mode = "", seconds, size, owner, path = "/"]) => ({
    path,
    size: Number(size),
    owner: Number(owner),
    seconds: Number(seconds),
    mode: Number.parseInt(mode, 16),
    isFileOrLink: /^[8a]/.test(mode),
  }));
}

/** Returns the line of a running container's root in its table of mounts. */
const readRootMount = (docker: Computer, pid: number): Promise<string> =>
  docker.run(`awk '$5 == "/"' "/proc/$1/mountinfo" 2>/dev/null || :`, [String(pid)]);

/** Returns some files of a running container's image. It finds them only if the container's root is an overlay. */
async function readImageStamps(docker: Computer, pid: number, paths: readonly string[]): Promise<Stamps> {
  const stamps = new Map<string, Stamp>();
  if (paths.length === 0) return stamps;
  const mount = await readRootMount(docker, pid);
  const layers = Array.from(mount.matchAll(/,lowerdir\+?=([^,\s]+)/g), ([, list = ""]) => list.split(":")).flat();
  // The topmost layer comes first.
  for (const layer of layers)
    for (const file of await describeFiles(docker, layer, paths)) stamps.getOrInsert(file.path, file);
  return stamps;
}

/** Returns the paths that hold no data, and the files that are still those of the image. */
async function findHarmless(docker: Computer, pid: number, paths: readonly string[], lines: ReadonlySet<string>) {
  const present = await describeFiles(docker, `/proc/${pid}/root`, paths);
  const changed = paths.filter((path) => lines.has(`C ${path}`));
  const originals = await readImageStamps(docker, pid, changed);
  const harmless = present.filter((file) => isHarmless(originals.get(file.path), file, file.isFileOrLink));
  return new Set(harmless.map(({ path }) => path));
}

/** What a container had changed at one time. */
export interface Changes {
  /** The lines of `docker diff`. */
  readonly lines: ReadonlySet<string>;
  /** Its writable layer, which outlasts its process, and the times of the image's files in there. */
  readonly layer: string | undefined;
  readonly times: ReadonlyMap<string, number>;
}

/** @param earlier knows the layer of a container that has stopped since */
export async function readChanges(docker: Computer, { id, pid }: DockerContainer, earlier?: Changes): Promise<Changes> {
  const lines = new Set((await docker.run(`${DOCKER} diff "$1"`, [id])).match(/^[ACD] .*/gm));
  const layer = pid === undefined ? earlier?.layer : /,upperdir=([^,\s]+)/.exec(await readRootMount(docker, pid))?.[1];
  const changed = [...lines].filter((line) => line.startsWith("C ")).map((line) => line.slice(2));
  const found = layer === undefined ? [] : await describeFiles(docker, layer, changed);
  const files = found.filter(({ isFileOrLink }) => isFileOrLink);
  return { lines, layer, times: new Map(files.map(({ path, seconds }) => [path, seconds])) };
}

/** Returns the lines that are new, and those of files that have been written since, even if they only had a new owner before. */
export function selectNewLines({ lines, times }: Changes, earlier: Changes | undefined): Set<string> {
  const isKnown = (line: string) =>
    earlier?.lines.has(line) === true && earlier.times.get(line.slice(2)) === times.get(line.slice(2));
  return new Set(lines.values().filter((line) => !isKnown(line)));
}

/**
 * Returns the changes outside of a container's mounts, from the lines of `docker diff`. Harmless ones, such as a new
 * owner, are left out only if the container is running.
 * @param provided further paths that are not the container's own
 */
export async function listLooseFiles(
  docker: Computer,
  { mounts, pid }: DockerContainer,
  lines: ReadonlySet<string>,
  provided: readonly string[],
): Promise<string[]> {
  const targets = [...mounts.map(({ target }) => target), ...provided];
  // Each directory is listed before its files.
  const sorted = [...lines].map((line) => `${line.slice(2)}/`).toSorted();
  const paths = sorted
    .filter((path, i) => sorted[i + 1]?.startsWith(path) !== true)
    .map((path) => path.slice(0, -1))
    .filter((path) => isLoose(path, targets));
  const format = (path: string) => formatChange(path, lines.has(`D ${path}`));
  if (pid === undefined) return paths.map(format);
  const harmless = await findHarmless(docker, pid, paths, lines);
  // A directory that has changes or mounts inside it may also have been closed.
  const leaves = new Set(paths);
  const changed = [...lines].filter((line) => line.startsWith("C ")).map((line) => line.slice(2));
  const parents = changed.filter((path) => !leaves.has(path) && isOutside(path, targets));
  const originals = await readImageStamps(docker, pid, parents);
  const present = await describeFiles(docker, `/proc/${pid}/root`, parents);
  const closed = present
    .filter((one) => isClosed(originals.get(one.path), one) && !isOpenToApplication(one))
    .map(({ path }) => path);
  return [...closed, ...paths.filter((path) => !harmless.has(path))].map(format);
}
