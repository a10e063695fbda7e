// What the services and the server's own programs see of a project's files.
import { type Fact, NO_ANSWER } from "./comparison.ts";
import { formatAsHost, formatAsService, formatFindProcess, listHostPaths, UNMOUNTED } from "./file-scripts.ts";
import { type Project, SECOND_DISK, type Service } from "./model.ts";
import type { Site } from "./site.ts";

/** Files that the latest round has written are called `round-latest`, so that all rounds look the same. */
export async function observeFiles(site: Site, project: Project, round: number): Promise<Fact[]> {
  const latest = new RegExp(`round-${round}\\b`, "g");
  const secondDisk = (await site.run(`stat -c %d ${SECOND_DISK} 2>/dev/null || echo none`)).trim();
  const toFacts = (viewer: string, output: string): Fact[] =>
    [...parseListing(output.replaceAll(latest, "round-latest"))].map(([key, value]) => ({
      project: project.name,
      key: `${viewer}: ${key}`,
      value: key.endsWith("(disk)") ? describeDisk(value, secondDisk) : value,
    }));

  const hostListing = await site.run(formatAsHost(["list", project.directory, ...listHostPaths(project)]));
  const facts = toFacts("host", hostListing);
  for (const service of project.services)
    facts.push(...toFacts(service.name, await askService(site, project, service)));
  return facts;
}

const describeDisk = (device: string, secondDisk: string): string => (device === secondDisk ? "second" : "system");

async function askService(site: Site, project: Project, service: Service): Promise<string> {
  const targets = service.mounts.map(({ target }) => target);
  const output = await site.run(`for pid in $(${formatFindProcess(project, service)}); do
      grep -qs docker /proc/$pid/cgroup && echo Docker || echo Keelson
    done | xargs | sed 's/^/runs under\\t/'
    ${formatAsService(project, service, ["list", UNMOUNTED, ...targets])}`);
  return output.includes("\nrelease\t") ? output : `runs under\t${NO_ANSWER}`;
}

/** Joins the lines of a file, which all have the same key. A path that is listed twice counts once. */
function parseListing(output: string): Map<string, string> {
  const values = new Map<string, string>();
  for (const line of new Set(output.trimEnd().split("\n"))) {
    const [key, value] = line.split("\t");
    if (key === undefined || value === undefined) throw new Error(`a listing has a line without a value: ${line}`);
    const earlier = values.get(key);
    values.set(key, earlier === undefined ? value : `${earlier} | ${value}`);
  }
  return values;
}
