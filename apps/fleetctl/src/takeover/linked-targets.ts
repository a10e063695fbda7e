// A link in an image can make two mounts meet. Docker and rkt mount them in different orders, so another one may end up on top.
import { posix } from "node:path";
import { quoteShellWord } from "@keelson/types";
import { isWithin } from "@keelson/volumes/copy";
import { type Computer, DOCKER } from "./computer.ts";
import type { Findings } from "./findings.ts";
import type { DockerContainer, DockerMount } from "./inventory.ts";
import { listSuccessions } from "./matching.ts";
import type { Comparison } from "./situation.ts";

/** Returns where a link leads, or undefined for any other path. */
type ReadLink = (path: string) => Promise<string | undefined>;

type Mount = Pick<DockerMount, "source" | "target">;

const LINKS_MAX = 40;

/** `docker cp` would be quicker, but it creates the directories of missing mounts. */
const LIST_LINKS = `${DOCKER} export "$1" | LC_ALL=C tar -tvf - --numeric-owner --quoting-style=literal | sed -n '/^l/p'`;

async function openLinks(docker: Computer, { id, pid }: DockerContainer): Promise<ReadLink> {
  if (pid !== undefined)
    return async (path) => (await docker.run('readlink -n -- "$1" || :', [`/proc/${pid}/root${path}`])) || undefined;
  const lines = (await docker.run(LIST_LINKS, [id])).matchAll(/^l.*? \d\d:\d\d +(.*?) -> (.*)$/gm);
  const links = new Map(lines.map(([, name, target]) => [`/${name}`, target]));
  return async (path) => links.get(path);
}

async function resolvePath(path: string, readLink: ReadLink): Promise<string> {
  const parts = path.split("/");
  let real = "/";
  let links = 0;
  for (let part = parts.shift(); part !== undefined; part = parts.shift()) {
    const next = posix.resolve(real, part);
    const link = next === real || links === LINKS_MAX ? undefined : await readLink(next);
    if (link === undefined) {
      real = next;
      continue;
    }
    links++;
    parts.unshift(...link.split("/"));
    if (link.startsWith("/")) real = "/";
  }
  return real;
}

const countParts = (path: string): number => path.split("/").length;

/** Reports whether both Docker, which goes by depth, and rkt, which goes by name, mount one target before another. */
const comesFirst = (first: string, second: string): boolean => countParts(first) < countParts(second) && first < second;

/** Returns the pairs of mount targets of which either may hide the other. */
async function listRivals(mounts: readonly Mount[], readLink: ReadLink): Promise<string[][]> {
  const resolved = await Array.fromAsync(mounts, async (mount) => ({
    ...mount,
    point: await resolvePath(mount.target, readLink),
  }));
  const rivals: string[][] = [];
  for (const outer of resolved)
    for (const inner of resolved.filter((one) => one !== outer && isWithin(one.point, outer.point))) {
      const isHarmless =
        inner.point === outer.point ? inner.source === outer.source : comesFirst(outer.target, inner.target);
      if (!isHarmless) rivals.push([outer.target, inner.target].toSorted());
    }
  return rivals;
}

export async function checkLinkedTargets({ site, docker, replicas, forgetData }: Comparison, findings: Findings) {
  for (const { container } of listSuccessions(replicas, docker.containers)) {
    const consent = `${container.service}:mounts`;
    const temporary = (container.inMemory ?? []).map((target) => ({ source: "tmpfs", target }));
    const mounts = [...container.mounts, ...temporary];
    if (container.mounts.length === 0 || mounts.length < 2 || forgetData.includes(consent)) continue;
    for (const targets of await listRivals(mounts, await openLinks(site.docker, container)))
      findings.refuse(
        `a link makes the mounts at ${targets.join(" and ")} of ${container.name} meet, and the wrong one might hide the other. Save the files there. Then write the paths without links, or mount your volume at the path that the image declares, and apply that change first. If they hold no data, add --forget-data ${quoteShellWord(consent)}`,
      );
  }
}
