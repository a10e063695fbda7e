// Who reaches each published port, and which address the service then sees.
import { fileURLToPath } from "node:url";
import { run } from "@keelson/host/command";
import { scaled } from "@keelson/testkit";
import { type Fact, NO_ANSWER } from "./comparison.ts";
import { ADDRESSES, type Project } from "./model.ts";
import type { Probe, ProbeRequest } from "./probe-program.ts";
import { HOSTS, type Host, type Site } from "./site.ts";

const PROGRAM = fileURLToPath(new URL("./probe-program.ts", import.meta.url));
const KNOWN_CLIENTS: readonly string[] = Object.values(ADDRESSES);
/** Each observation of a filtered port takes this long, so it has a limit. A late answer is asked for again. */
const SILENCE_MS = Math.min(scaled(2_000), 4_000);

export interface PublishedPort extends Omit<Probe, "address"> {
  readonly project: string;
}

/** Returns each port of a project that runs under Docker, including those that Docker has chosen. */
export async function listPublishedPorts(site: Site, project: Project): Promise<PublishedPort[]> {
  const found: PublishedPort[] = [];
  for (const service of project.services) {
    for (const { published, target, count, protocol } of service.ports) {
      const askDocker = `docker port ${project.name}-${service.name}-1 ${target} | sed -n '1s/.*://p'`;
      const first = published ?? Number(await site.run(askDocker));
      for (let port = first; port < first + count; port++) found.push({ project: project.name, port, protocol });
    }
  }
  return found;
}

/** Tries each port on each address of the server, from the server itself and from three other hosts. */
export async function observePorts(site: Site, ports: readonly PublishedPort[], hasIpv6: boolean): Promise<Fact[]> {
  const { server, serverPrivate, serverV6 } = ADDRESSES;
  const facts = await Promise.all([
    observeFrom(site, "server", ["127.0.0.1", "::1", server, serverPrivate], ports),
    observeFrom(site, "visitor", hasIpv6 ? [server, serverV6] : [server], ports),
    observeFrom(site, "office", [server], ports),
    observeFrom(site, "neighbour", [serverPrivate], ports),
  ]);
  return facts.flat();
}

async function observeFrom(
  site: Site,
  host: Host,
  addresses: readonly string[],
  ports: readonly PublishedPort[],
): Promise<Fact[]> {
  const probes = ports.flatMap((port) => addresses.map((address) => ({ ...port, address })));
  const request: ProbeRequest = { probes, timeoutMs: SILENCE_MS };
  const netns = site.servers.containers.netnsOf(HOSTS[host]);
  const { stdout } = await run(["ip", "netns", "exec", netns, process.execPath, PROGRAM], {
    input: JSON.stringify(request),
    timeoutMs: scaled(60_000),
  });
  const answers = JSON.parse(stdout) as string[];
  return probes.map(({ project, address, port, protocol }, index) => ({
    project,
    key: `port ${port}/${protocol} of ${address}, from the ${host}`,
    value: describeAnswer(answers[index]),
  }));
}

/** Docker and Keelson number their bridges differently, so all private addresses of those count as the same. */
function describeAnswer(answer: string | undefined): string {
  if (!answer) return NO_ANSWER;
  const hideBridge = (address: string) => (KNOWN_CLIENTS.includes(address) ? address : "a bridge");
  return answer.replace(/(?<= sees )(?:10|172|192\.168)\.[\d.]+$/, hideBridge);
}
