import type { PodPlan } from "./plan.ts";
import type { DnsRequest, PodRequest } from "./request.ts";
import { isIp } from "./values.ts";

/** A name that fits into a line of 127 characters of /etc/hosts beside any address. */
const HOST_NAME = /^[A-Za-z0-9_]([A-Za-z0-9_.-]{0,62}[A-Za-z0-9_])?$/;

/** Names that every container has for itself. */
const LOCAL = /^(ip6-)?(localhost|loopback)(\.|$)/i;

/**
 * Returns the names by which other containers find a pod in all of its networks: its host name, unless that is the default, and its own name. The
 * first one is what a lookup of the address returns.
 */
export function podNames(plan: Pick<PodPlan, "uuid" | "name" | "hostname">): string[] {
  const names = plan.hostname === `rkt-${plan.uuid}` ? [] : [plan.hostname];
  return plan.name === undefined ? names : [...names, plan.name];
}

/** Annotation with the name that podman would give the container of a unit: `ContainerName=`. */
export const NAME_ANNOTATION = "rkt.container-name";

/** Returns the names of the containers of a pod. */
export function containerNames({ apps }: Pick<PodPlan, "apps">): string[] {
  return apps.flatMap(({ annotations }) => annotations[NAME_ANNOTATION] ?? []);
}

/**
 * Returns the names that /etc/hosts can hold, without duplicates. Names with capitals are also listed in lower case, because musl compares
 * names exactly.
 */
export function hostNames(names: readonly string[]): string[] {
  const valid = names.filter((name) => HOST_NAME.test(name) && !LOCAL.test(name));
  return [...new Set(valid.flatMap((name) => [name, name.toLowerCase()]))];
}

/** Returns the entries of an /etc/hosts file, one for each name: hosts(5). */
export function parseHostsFile(text: string): PodPlan["hosts"] {
  return text.split("\n").flatMap((line) => {
    const [ip = "", ...names] = line.replace(/#.*/, "").trim().split(/\s+/);
    return isIp(ip) ? names.map((name) => ({ ip, name })) : [];
  });
}

/** The block that the script fleet-network keeps in the machine's /etc/hosts. */
const SERVICES_BLOCK = /^# BEGIN services of fleet$.*?^# END services of fleet$/ms;

/**
 * Returns the entries of the machine's /etc/hosts for a pod. On the machine, `db` is a service of the default project, but for a pod the `db` of its
 * own project or network must win. A pod therefore leaves fleet's services to the name server, unless it does not use that.
 */
export function inheritHosts(text: string, { net, dns }: Pick<PodRequest, "net" | "dns">): PodPlan["hosts"] {
  const all = parseHostsFile(text);
  if (net.kind !== "cni") return all;
  const project = net.networks.find(({ name }) => name.startsWith("fleet."))?.name.slice("fleet.".length);
  const suffix = `.${project}.fleet.internal`;
  const own = all.flatMap(({ ip, name }) =>
    project !== undefined && name.endsWith(suffix) ? { ip, name: name.slice(0, -suffix.length) } : [],
  );
  const ownNames = new Set(own.map(({ name }) => name));
  const isOther = ({ name }: { name: string }) => !ownNames.has(name);
  return dns.mode === "host"
    ? parseHostsFile(text.replace(SERVICES_BLOCK, "")).filter(isOther)
    : [...own, ...all.filter(isOther)];
}

/** Returns the DNS settings of a pod. The name servers of its networks replace those of the machine, but not those of the request. */
export function podDns(dns: DnsRequest, network: PodPlan["network"]): DnsRequest {
  if (dns.mode !== "host" || network.kind !== "cni") return dns;
  const servers = network.networks.flatMap(({ plugins }) => plugins.flatMap(nameservers));
  return servers.length === 0 ? dns : { ...dns, mode: "list", servers: [...new Set(servers)] };
}

/** Reads `dns.nameservers` of a plugin's configuration: CNI SPEC.md, "Plugin configuration objects". */
function nameservers(plugin: Readonly<Record<string, unknown>>): string[] {
  const dns = plugin["dns"];
  const servers = typeof dns === "object" && dns !== null && "nameservers" in dns ? dns.nameservers : undefined;
  return Array.isArray(servers) ? servers.filter((server) => typeof server === "string" && isIp(server)) : [];
}
