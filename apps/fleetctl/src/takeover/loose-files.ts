// Finds the files that a container has written outside of its mounts. They stay behind in a takeover.
import { isScratchPath } from "@keelson/unit";
import { isBelow, isWithin } from "@keelson/volumes/copy";
import { type Computer, DOCKER } from "./computer.ts";
import type { DockerContainer } from "./inventory.ts";

/** Files that programs create again by themselves. */
const DISPOSABLE = /\/docker-init$|\.pid$|\/(?:__pycache__|\.cache)(?:\/|$)/;

/** Prints the mode in hexadecimal, the time of the last write, and the name of each file that it reads from its input. */
const DESCRIBE = `cd "/proc/$1/root" && xargs -0 -r stat --printf '%f %Y %n\\0' -- 2>/dev/null || :`;

/** Returns those files that hold content, apart from temporary ones. */
export async function listLooseFiles(docker: Computer, container: DockerContainer): Promise<string[]> {
  const { id, mounts, pid, createdAt } = container;
  const lines = new Set((await docker.run(`${DOCKER} diff "$1"`, [id])).match(/^[ACD] .*/gm));
  // Each directory is listed in front of its files, also if they were deleted.
  const sorted = [...lines].map((line) => `${line.slice(2)}/`).toSorted();
  const paths = sorted
    .filter((path, i) => sorted[i + 1]?.startsWith(path) !== true)
    .map((path) => path.slice(0, -1))
    .filter((path) => !isScratchPath(path) && !DISPOSABLE.test(path) && !lines.has(`D ${path}`))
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
