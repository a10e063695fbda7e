// Applications name their network in lists of trusted proxies and in pg_hba.conf. A takeover changes that network.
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

/** The text of a variable, a command or a file. */
interface Setting {
  readonly name: string;
  readonly text: string;
}

/** Returns an address or a range that means containers of one side, unless the text also has one for the other side. */
export function findOneSided(text: string, from: Side, to: Side): string | undefined {
  const active = text.replaceAll(/^\s*(?:#|;|\/\/).*/gm, "");
  const ranges: string[] = active.match(new RegExp(String.raw`(?<![\w.])${ADDRESS}(?![\w.])`, "g")) ?? [];
  // This one usually means all interfaces or all clients, and says nothing about the others in a list.
  const specific = ranges.filter((range) => !range.startsWith("0.0.0.0"));
  return to.covers(specific) ? undefined : specific.find(from.names);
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

function explain(setting: string, range: string, wanted: string, consent: string): string {
  return `${setting} names ${range}, but the containers would get addresses in ${wanted}. If that is a list, add this range to it. If it is an address to call, write a name instead. If it does not matter, add --forget-data ${quoteShellWord(consent)}`;
}

/** Refuses a takeover if a setting names Docker's network, but not ours. */
export async function checkDockerAddresses({ site, docker, replicas, forgetData }: Comparison, findings: Findings) {
  for (const { container } of listSuccessions(replicas, docker.containers)) {
    const consent = `${container.service}:addresses`;
    if (container.attachments.length === 0 || forgetData.includes(consent)) continue;
    const paths = container.mounts.flatMap(({ source }) => source ?? []);
    for (const { name, text } of await readSettings(site.docker, container, paths)) {
      const range = findOneSided(text, describeNetworks(container.attachments), KEELSON);
      if (range !== undefined) findings.refuse(explain(name, range, "172.16.0.0/16", consent));
    }
  }
}

/** Refuses the way back if a setting names our network, but not Docker's. */
export async function checkOwnAddresses({ docker, replicas, forgetData }: Comparison, findings: Findings) {
  for (const { container, replica } of listSuccessions(replicas, docker.containers)) {
    const consent = `${container.service}:addresses`;
    const subnets = container.attachments.flatMap((network) => network.subnets);
    if (subnets.length === 0 || forgetData.includes(consent)) continue;
    const paths = replica.mounts.flatMap(({ path }) => path ?? []);
    for (const { name, text } of await readSettings(THIS_MACHINE, container, paths)) {
      const range = findOneSided(text, KEELSON, describeNetworks(container.attachments));
      if (range !== undefined) findings.refuse(explain(name, range, subnets.join(" and "), consent));
    }
  }
}
