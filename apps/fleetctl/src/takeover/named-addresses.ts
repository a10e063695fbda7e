// Applications name their network in lists of trusted proxies and in pg_hba.conf. A takeover changes that network,
// and with --ssh also the server, at whose address a service may call another one.
import { quoteShellWord } from "@keelson/types";
import { type Computer, THIS_MACHINE } from "./computer.ts";
import type { Findings } from "./findings.ts";
import type { DockerContainer } from "./inventory.ts";
import { listSuccessions } from "./matching.ts";
import { isOfSystem } from "./same-files.ts";
import { describeNetworks, KEELSON, type Side } from "./sides.ts";
import type { Comparison } from "./situation.ts";

/** Logs and databases are full of addresses, so only files with such names count, near the top of a mount. */
const NAMES =
  "*.conf *.cnf *.cfg *.cf *.ini *.yml *.yaml *.toml *.env config*.php config*.json config*.xml .htaccess Caddyfile";
const ADDRESS = String.raw`[0-9]+(\.[0-9]+){3}(/[0-9]+)?`;

/** Prints each line with an address in the configuration files of some paths, behind the name of its file. */
const SEARCH = `find -H "$@" -maxdepth 3 -type f -size -256k \\( -name '${NAMES.replaceAll(" ", "' -o -name '")}' \\) -print0 2>/dev/null |
  xargs -0 -r grep -IHZE '${ADDRESS}' -- 2>/dev/null || :`;

/** Prints the IPv4 addresses of a server, without those on the bridges of Docker and in the cluster's own range. */
const LIST_ADDRESSES = `ip -4 -oneline address show scope global |
  awk '$2 !~ /^(docker|br-)/ && $4 !~ /^172[.]16[.]/ { sub("/.*", "", $4); print $4 }'`;

/** The text of a variable, a command or a file. */
interface Setting {
  readonly name: string;
  readonly text: string;
}

/** Returns the addresses and ranges in a text, without those in comments. */
function listRanges(text: string): string[] {
  const active = text.replaceAll(/^\s*(?:#|;|\/\/).*/gm, "");
  const ranges: string[] = active.match(new RegExp(String.raw`(?<![\w.])${ADDRESS}(?![\w.])`, "g")) ?? [];
  // This one usually means all interfaces or all clients, and says nothing about the others in a list.
  return ranges.filter((range) => !range.startsWith("0.0.0.0"));
}

/** Returns an address or a range that means containers of one side, unless the text also has one for the other side. */
export function findOneSided(text: string, from: Side, to: Side): string | undefined {
  const ranges = listRanges(text);
  return to.covers(ranges) ? undefined : ranges.find(from.names);
}

async function readSettings(computer: Computer, container: DockerContainer, paths: readonly string[]) {
  const { name, process, files } = container;
  const settings: Setting[] = [{ name: `the command of ${name}`, text: (process.Cmd ?? []).join(" ") }];
  for (const text of process.Env ?? []) settings.push({ name: `the variable ${text.split("=")[0]} of ${name}`, text });
  const searched = paths.filter((path) => !isOfSystem(path));
  const output = searched.length === 0 ? "" : await computer.run(SEARCH, searched);
  const lines = Array.from(output.matchAll(/^([^\0]+)\0(.*)\n/gm), ([, path = "", line = ""]) => ({ path, line }));
  for (const [path, found] of Map.groupBy(lines, (one) => one.path))
    if (!files.includes(path)) settings.push({ name: path, text: found.map(({ line }) => line).join("\n") });
  return settings;
}

/** Where a container runs now, and where it is to run. */
interface Move {
  readonly container: DockerContainer;
  /** The computer that has its files now, and their paths. */
  readonly source: Computer;
  readonly paths: readonly string[];
  readonly from: Side;
  readonly to: Side;
  /** The subnets from which it will get an address. */
  readonly subnets: string;
  /** The addresses that only its present server has. */
  readonly leftBehind: readonly string[];
}

/** Returns the addresses that a server has and another one lacks, apart from those of container networks. */
async function listOnlyOf(server: Computer, other: Computer): Promise<string[]> {
  if (server.remote === other.remote) return [];
  const list = async (computer: Computer) => (await computer.run(LIST_ADDRESSES)).split("\n");
  const shared = await list(other);
  return (await list(server)).filter((address) => !shared.includes(address));
}

/** Returns what is wrong with a setting, and the remedy. */
function judge(text: string, { container, source, from, to, subnets, leftBehind }: Move): string | undefined {
  const ranges = listRanges(text);
  const stale = ranges.find((range) => leftBehind.includes(range));
  if (stale !== undefined)
    return `names ${stale}, an address of ${source.name}, which the project leaves. If that means one of its services, write the service's name instead`;
  if (container.attachments.every((network) => network.subnets.length === 0)) return undefined;
  const lost = findOneSided(text, from, to);
  if (lost !== undefined)
    return `names ${lost}, but the containers would get addresses in ${subnets}. If that is a list, add this range to it. If it is an address to call, write a name instead`;
  // A list that names both sides has been prepared for the move.
  const gained = ranges.some(from.names) ? undefined : ranges.find(to.names);
  if (gained === undefined) return undefined;
  return `names ${gained}, which would then also mean the containers, and the visitors who come through one. They get addresses in ${subnets}. If that is a list of clients, leave this range out`;
}

async function checkMove(move: Move, forgetData: readonly string[], findings: Findings): Promise<void> {
  const { container, source, paths, leftBehind } = move;
  const consent = `${container.service}:addresses`;
  if (container.attachments.length + leftBehind.length === 0 || forgetData.includes(consent)) return;
  for (const { name, text } of await readSettings(source, container, paths)) {
    const problem = judge(text, move);
    if (problem !== undefined)
      findings.refuse(`${name} ${problem}. If it does not matter, add --forget-data ${quoteShellWord(consent)}`);
  }
}

/** Refuses a takeover if an address in a setting would change its meaning. */
export async function checkDockerAddresses({ site, docker, replicas, forgetData }: Comparison, findings: Findings) {
  const leftBehind = await listOnlyOf(site.docker, THIS_MACHINE);
  for (const { container } of listSuccessions(replicas, docker.containers)) {
    const paths = container.mounts.flatMap(({ source }) => source ?? []);
    const sides = { from: describeNetworks(container.attachments), to: KEELSON, subnets: "172.16.0.0/16" };
    await checkMove({ container, source: site.docker, paths, leftBehind, ...sides }, forgetData, findings);
  }
}

/** Refuses the way back for the same reason. */
export async function checkOwnAddresses({ site, docker, replicas, forgetData }: Comparison, findings: Findings) {
  const leftBehind = await listOnlyOf(THIS_MACHINE, site.docker);
  for (const { container, replica } of listSuccessions(replicas, docker.containers)) {
    const paths = replica.mounts.flatMap(({ path }) => path ?? []);
    const subnets = container.attachments.flatMap((network) => network.subnets).join(" and ");
    const sides = { from: KEELSON, to: describeNetworks(container.attachments), subnets };
    await checkMove({ container, source: THIS_MACHINE, paths, leftBehind, ...sides }, forgetData, findings);
  }
}
