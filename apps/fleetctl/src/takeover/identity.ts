// A container's host name, and the address at which it reaches its server, can both change in a takeover.
import { hostname } from "node:os";
import { quoteShellWord } from "@keelson/types";
import { type Computer, THIS_MACHINE } from "./computer.ts";
import type { Findings } from "./findings.ts";
import { qualifyHostName } from "./inspected.ts";
import { listSuccessions, type Succession } from "./matching.ts";
import type { Comparison } from "./situation.ts";

/** MariaDB, for example, names its PID file after the host. */
const FIND = `name=$1; shift; find -H "$@" -mindepth 1 -name "*$name*" ! -name '*.pid' ! -type s -print -quit 2>/dev/null || :`;

/** The container or service that has written some directories. */
interface Writer {
  readonly name: string;
  readonly hostName: string;
  readonly paths: readonly string[];
}

/** RabbitMQ, for example, keeps its queues in `rabbit@HOST`, and starts empty under another name. */
async function checkHostName(computer: Computer, writer: Writer, forgetData: readonly string[], findings: Findings) {
  const { name, hostName, paths } = writer;
  const consent = `${name}:hostname`;
  if (paths.length === 0 || forgetData.includes(consent)) return;
  const found = (await computer.run(FIND, [hostName, ...paths])).trim();
  if (found !== "")
    findings.refuse(
      `${found} is named after the host name of ${name}, which would change. Keep that name: write hostname: "${hostName}" in its service. If the application does not need that data, add --forget-data ${quoteShellWord(consent)}`,
    );
}

/** Returns the host name of a replica. */
function findOwnHostName({ project }: Comparison, { container, replica }: Succession): string {
  const service = project.services.get(container.service);
  const given = service?.peek("hostname")?.text;
  if (given) return given;
  if (service?.peek("network_mode")?.text === "host" || service?.peek("uts")?.text === "host") return hostname();
  return `${project.name}-${replica.service}-${replica.index}`.replaceAll("_", "-");
}

/** Refuses a takeover if a container has named its data after the host name that Docker gave it. */
export async function checkDockerHostNames(comparison: Comparison, findings: Findings): Promise<void> {
  const { site, docker, replicas, forgetData } = comparison;
  for (const succession of listSuccessions(replicas, docker.containers)) {
    const { container, replica } = succession;
    const { name, mounts } = container;
    const own = findOwnHostName(comparison, succession);
    const qualified = qualifyHostName(container.process) ?? container.hostName;
    if (own === qualified) continue;
    // Keelson ignores `domainname`, so a service can keep the short name and still lose the long one.
    const hostName = own === container.hostName ? qualified : container.hostName;
    const isData = (target: string) => replica.mounts.some((one) => one.target === target && one.kind === "data");
    const paths: string[] = [];
    for (const { source, target, isWritable } of mounts) if (source && isWritable && isData(target)) paths.push(source);
    await checkHostName(site.docker, { name, hostName, paths }, forgetData, findings);
  }
}

/** Refuses the way back if a service has named its data after the host name that Keelson gave it. */
export async function checkOwnHostNames(comparison: Comparison, findings: Findings): Promise<void> {
  const { project, docker, replicas, forgetData } = comparison;
  for (const succession of listSuccessions(replicas, docker.containers)) {
    const { container, replica } = succession;
    const name = `${project.name}-${replica.service}`;
    const hostName = findOwnHostName(comparison, succession);
    if (hostName === container.hostName) continue;
    const paths: string[] = [];
    for (const mount of replica.mounts) if (mount.kind === "data") paths.push(mount.path);
    await checkHostName(THIS_MACHINE, { name, hostName, paths }, forgetData, findings);
  }
}

/**
 * Returns the ports on which programs listen at exactly this IPv4 address.
 * @param sockets the text of /proc/net/tcp and its siblings
 */
export function listBoundPorts(sockets: string, address: string): number[] {
  const hex = Buffer.from(address.split(".").map(Number).toReversed()).toString("hex");
  const listening = new RegExp(`^ *\\d+: (?:0{16}FFFF0000)?${hex}:(\\w+) 0+:0000 `, "gim");
  return [...new Set(sockets.matchAll(listening).map(([, port = ""]) => Number.parseInt(port, 16)))];
}

/** Refuses `host-gateway` if it would no longer lead to the same programs. */
export async function checkGateways({ site, project, docker, replicas }: Comparison, findings: Findings) {
  for (const { container } of listSuccessions(replicas, docker.containers))
    for (const { text } of project.services.get(container.service)?.peek("extra_hosts")?.items ?? []) {
      const host = /^(.+)[=:]host-gateway$/.exec(text)?.[1];
      if (host === undefined) continue;
      if (site.address !== undefined) {
        findings.refuse(
          `${host} leads ${container.name} to ${site.docker.name}, but would lead to this machine. In extra_hosts, replace host-gateway with the address of the server that it needs, or remove that entry`,
        );
        continue;
      }
      const output = await site.docker.run('cat "$1" /proc/net/tcp* /proc/net/udp* || :', [container.hostsFile]);
      const entries = output.split("\n").map((line) => line.split("\t"));
      const [address] = entries.find(([ip = "", name]) => name === host && !ip.includes(":")) ?? [];
      const ports = address === undefined ? [] : listBoundPorts(output, address);
      if (ports.length > 0)
        findings.refuse(
          `${container.name} reaches ${host} at ${address}, where a program listens on port ${ports.join(", ")}, but host-gateway would be another address. In extra_hosts, replace host-gateway with ${address}. Before you remove Docker, move that program and that entry to another address`,
        );
    }
}
