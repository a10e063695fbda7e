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
 * Prints the mode in hexadecimal, the time of the last write, and the name of each file that it reads from its input.
 */
const DESCRIBE = `cd "/proc/$1/root" && xargs -0 -r stat --printf '%f %Y %n\\0' -- 2>/dev/null || :`;

/**
 * Prints the type and the name of each change in the writable layers of a service, which outlast its replicas. A
 * character device marks a deletion. Files that were last written before the layer began get the type `o`.
 */
const LIST_LAYERS = `for layer in "$1"@*/*/; do
  [ -d "$layer/upper" ] || continue
  printf 'd /\\0'
  find "$layer/upper" -ignore_readdir_race '(' -type c -o -type f,l -newermt "@$(stat -c %W "$layer")" ')' -printf '%y /%P\\0' \\
    -o -type f,l -printf 'o /%P\\0'
done`;

const isLoose = (path: string, targets: readonly string[]): boolean =>
  !isScratchPath(path) &&
  !DISPOSABLE.test(path) &&
  !targets.some((target) => isWithin(path, target) || isBelow(target, path));

const formatChange = (path: string, isDeleted: boolean): string => (isDeleted ? `${path} (deleted)` : path);

/** @param name of the container or the service @param program copies files out of it */
export function explainLooseFiles(name: string, files: readonly string[], program: string): string {
  return `${name} has changed files outside of its volumes, and these changes would be lost: ${files.join(", ")}. Copy any data into a volume with ${program}, and remove deleted files from the image. Then, or if the container repeats these changes when it starts, add --forget-data ${quoteShellWord(name)}`;
}

/**
 * Returns what a service's replicas on this machine have changed outside of their mounts, or undefined if none of them
 * has run here.
 * @param targets the mount points, for which the runtime creates empty files
 * @param listKnown returns the paths that Docker's container has
 */
export async function listLayerFiles(
  service: string,
  targets: readonly string[],
  listKnown: () => Promise<ReadonlySet<string>>,
  directory = "/var/lib/rkt/pods/kept",
): Promise<string[] | undefined> {
  const output = await THIS_MACHINE.run(LIST_LAYERS, [`${directory}/${service}`]);
  if (output === "") return undefined;
  const loose = output.split("\0").filter((line) => /^[cflo]/.test(line) && isLoose(line.slice(2), targets));
  // An old file may be one of the image whose owner has changed. But programs such as tar and mv keep times, too.
  const isOld = (line: string) => line.startsWith("o");
  const known = loose.some(isOld) ? await listKnown() : new Set<string>();
  const changes = loose.filter((line) => !isOld(line) || !known.has(line.slice(2)));
  return [...new Set(changes.map((line) => formatChange(line.slice(2), line.startsWith("c"))))].toSorted();
}

/** Returns the paths of all files in a container, which need not be running. */
export async function listFiles(docker: Computer, { id }: DockerContainer): Promise<Set<string>> {
  const output = await docker.run(`${DOCKER} export "$1" | tar -tf - --quoting-style=literal`, [id]);
  return new Set(output.split("\n").map((name) => `/${name}`));
}

/** Returns the lines of `docker diff`. */
export async function readChanges(docker: Computer, { id }: DockerContainer): Promise<Set<string>> {
  return new Set((await docker.run(`${DOCKER} diff "$1"`, [id])).match(/^[ACD] .*/gm));
}

/**
 * Returns the changes outside of a container's mounts, from the lines of `docker diff`. Harmless ones, such as a new
 * owner, are left out only if the container is running.
 * @param provided further paths that are not the container's own
 */
export async function listLooseFiles(
  docker: Computer,
  { mounts, pid, createdAt }: DockerContainer,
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
  const input = paths.map((path) => `.${path}\0`).join("");
  const described = pid === undefined || input === "" ? "" : await docker.run(DESCRIBE, [String(pid)], { input });
  const harmless = new Set<string>();
  for (const entry of described.split("\0")) {
    const [, mode = "", seconds, path = ""] = /^(\S+) (\S+) \.(.*)$/s.exec(entry) ?? [];
    // Many entrypoints run chown or chmod, which leaves the image's content and its time as they were.
    const isOfImage = lines.has(`C ${path}`) && 1_000 * (Number(seconds) + 1) <= Date.parse(createdAt);
    const isFileOrLink = /^[8a]/.test(mode);
    if (!isFileOrLink || isOfImage) harmless.add(path);
  }
  return paths.filter((path) => !harmless.has(path)).map((path) => formatChange(path, lines.has(`D ${path}`)));
}
