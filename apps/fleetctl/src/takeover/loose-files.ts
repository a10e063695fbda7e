// Finds the files that a container has written outside of its mounts. They stay behind in a takeover, in both directions.
import { quoteShellWord } from "@keelson/types";
import { isScratchPath } from "@keelson/unit";
import { isBelow, isWithin } from "@keelson/volumes/copy";
import { type Computer, DOCKER, THIS_MACHINE } from "./computer.ts";
import type { DockerContainer } from "./inventory.ts";

/** Files that programs create again by themselves. */
const DISPOSABLE = /\/docker-init$|\.pid$|\/(?:__pycache__|\.cache)(?:\/|$)/;

/** Prints the mode in hexadecimal, the time of the last write, and the name of each file that it reads from its input. */
const DESCRIBE = `cd "/proc/$1/root" && xargs -0 -r stat --printf '%f %Y %n\\0' -- 2>/dev/null || :`;

/**
 * Prints the files with content in the writable layer of a unit of ours. Those of the image whose owner has changed are
 * older than the layer. Empty ones may be mount points.
 */
const LIST_LAYER = `for layer in /var/lib/rkt/pods/kept/"$1"/*/; do
  [ -d "$layer/upper" ] || continue
  find "$layer/upper" -type f -size +0 -newermt "@$(stat -c %W "$layer")" -printf '/%P\\0'
done`;

const FILES_SHOWN = 5;

const isTemporary = (path: string): boolean => isScratchPath(path) || DISPOSABLE.test(path);

/** @param name of the container or the service @param program copies files out of it */
export function explainLooseFiles(name: string, files: readonly string[], program: string): string {
  const more = files.length > FILES_SHOWN ? ` and ${files.length - FILES_SHOWN} more` : "";
  const list = files.slice(0, FILES_SHOWN).join(", ") + more;
  return `${name} has written files outside of its volumes, which would stay behind: ${list}. If they are data, copy them into a volume with ${program}. Then, or if the container creates them again, add --forget-data ${quoteShellWord(name)}`;
}

/** Returns such files of a replica on this machine. */
export async function listLayerFiles(unit: string): Promise<string[]> {
  const paths = (await THIS_MACHINE.run(LIST_LAYER, [unit.replace(/\.service$/, "")])).split("\0");
  return paths.filter((path) => path !== "" && !isTemporary(path)).toSorted();
}

/** Returns such files of one of Docker's containers. */
export async function listLooseFiles(docker: Computer, container: DockerContainer): Promise<string[]> {
  const { id, mounts, pid, createdAt } = container;
  const lines = new Set((await docker.run(`${DOCKER} diff "$1"`, [id])).match(/^[ACD] .*/gm));
  // Each directory is listed in front of its files, also if they were deleted.
  const sorted = [...lines].map((line) => `${line.slice(2)}/`).toSorted();
  const paths = sorted
    .filter((path, i) => sorted[i + 1]?.startsWith(path) !== true)
    .map((path) => path.slice(0, -1))
    .filter((path) => !isTemporary(path) && !lines.has(`D ${path}`))
    .filter((path) => !mounts.some(({ target }) => isWithin(path, target) || isBelow(target, path)));
  if (pid === undefined || paths.length === 0) return paths;

  const input = paths.map((path) => `.${path}\0`).join("");
  const harmless = new Set<string>();
  for (const entry of (await docker.run(DESCRIBE, [String(pid)], { input })).split("\0")) {
    const [, mode = "", seconds, path = ""] = /^(\S+) (\S+) \.(.*)$/s.exec(entry) ?? [];
    // Many entrypoints run chown or chmod, which leaves the image's content and its time as they were.
    const isOfImage = lines.has(`C ${path}`) && 1_000 * (Number(seconds) + 1) <= Date.parse(createdAt);
    if (!mode.startsWith("8") || isOfImage) harmless.add(path);
  }
  return paths.filter((path) => !harmless.has(path));
}
