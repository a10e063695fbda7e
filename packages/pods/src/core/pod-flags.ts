import type { ParsedFlags } from "./flags.ts";
import { parseNamespaces } from "./namespaces.ts";
import { parseNetwork } from "./network-config.ts";
import { parsePort } from "./ports.ts";
import type { DnsRequest, InsecureOption, NetRequest, PodRequest } from "./request.ts";
import { parseSysctl } from "./sysctls.ts";
import { parseTimezone } from "./timezone.ts";
import { parseUserNamespace } from "./user-namespace.ts";
import { HOST_GATEWAY, isIp, parseHostname, parseVariable, refuse } from "./values.ts";
import { parseVolumeFlag, withPropagation } from "./volumes.ts";

export function parsePodFlags(flags: ParsedFlags, insecure: ReadonlySet<InsecureOption>): Omit<PodRequest, "apps"> {
  const [name, hostname] = [flags.one("pod-name"), flags.one("hostname")];
  const [networkOf, timezone] = [flags.one("network-of"), flags.one("timezone")];
  const users = parseUserNamespace(flags);
  const sharedNamespaces = parseNamespaces(flags);
  return {
    ...(name === undefined ? {} : { name: parsePodName("--pod-name", name) }),
    ...(hostname === undefined ? {} : { hostname: parseHostname("--hostname", hostname) }),
    net: parseNet(flags.all("net")),
    ...(networkOf === undefined ? {} : { networkOf: parsePodName("--network-of", networkOf) }),
    ...(timezone === undefined ? {} : { timezone: parseTimezone("--timezone", timezone) }),
    ports: flags.all("port").map((text) => parsePort("--port", text)),
    dns: parseDns(flags),
    ...parseHosts(flags.all("hosts-entry")),
    volumes: withPropagation(
      flags.all("volume").map((text) => parseVolumeFlag("--volume", text)),
      flags.all("volume-propagation"),
    ),
    environment: flags.all("set-env").map((text) => parseVariable("--set-env", text)),
    environmentFiles: flags.all("set-env-file"),
    sysctls: Object.fromEntries(flags.all("sysctl").map((text) => parseSysctl("--sysctl", text))),
    users,
    ...(sharedNamespaces.length === 0 ? {} : { sharedNamespaces }),
    isEnvironmentInherited: flags.is("inherit-env"),
    insecure,
    pullPolicy: parsePullPolicy(flags.one("pull-policy") ?? "new"),
  };
}

/** Parses the value of `--pull-policy`. @throws RequestError */
export function parsePullPolicy(text: string): PodRequest["pullPolicy"] {
  return text === "never" || text === "new" || text === "update" || text === "always"
    ? text
    : refuse("--pull-policy", text, "is none of never, new, update, always");
}

/** Checks the name of a pod: a unit name without its suffix, such as `web@1`. */
export function parsePodName(flag: string, text: string): string {
  if (!/^[A-Za-z0-9_][A-Za-z0-9_.@:\\-]{0,127}$/.test(text))
    refuse(flag, text, "is not a name: letters, digits and _ . @ : -");
  return text;
}

function parseNet(values: readonly string[]): NetRequest {
  const words = values.flatMap((value) => value.split(","));
  const [first] = words;
  if (first === undefined) return { kind: "cni", networks: [{ name: "default", args: [] }] };
  if (words.includes("host") || words.includes("none")) {
    if (words.length > 1) refuse("--net", words.join(","), "joins host or none with other networks");
    return { kind: first === "host" ? "host" : "none" };
  }
  const networks = words.map((word) => parseNetwork("--net", word));
  const twice = networks.find(({ name }, i) => networks.findIndex((other) => other.name === name) !== i);
  if (twice !== undefined) refuse("--net", twice.name, "is joined twice");
  if (networks.length > 8) refuse("--net", words.join(","), "is more than 8 networks");
  return { kind: "cni", networks };
}

function parseDns(flags: ParsedFlags): DnsRequest {
  const values = flags.all("dns").flatMap((value) => value.split(","));
  const servers = values.filter((value) => value !== "host" && value !== "none");
  if (servers.length < values.length && values.length > 1)
    refuse("--dns", values.join(","), "joins host or none with something else");
  for (const ip of servers) if (!isIp(ip)) refuse("--dns", ip, "is not an IP address, host or none");
  const domain = flags.one("dns-domain");
  const mode = servers.length > 0 ? "list" : values[0] === "none" ? "none" : "host";
  const word = (flag: string) => (text: string) =>
    /^[A-Za-z0-9.:_-]{1,255}$/.test(text) ? text : refuse(flag, text, "is not a word of resolv.conf");
  return {
    mode,
    servers,
    search: flags.all("dns-search").map(word("--dns-search")),
    options: flags.all("dns-opt").map(word("--dns-opt")),
    ...(domain === undefined ? {} : { domain: word("--dns-domain")(domain) }),
  };
}

/** Parses `--hosts-entry`: `host`, or `IP=NAME[,IP=NAME…]`. */
function parseHosts(values: readonly string[]): Pick<PodRequest, "hosts" | "hasHostsOfMachine"> {
  const words = values.flatMap((value) => value.split(","));
  return {
    hosts: words.filter((word) => word !== "host").map(parseHostsEntry),
    ...(words.includes("host") ? { hasHostsOfMachine: true } : {}),
  };
}

function parseHostsEntry(text: string): { ip: string; name: string } {
  const at = text.indexOf("=");
  const ip = text.slice(0, Math.max(at, 0));
  if (!isIp(ip) && ip !== HOST_GATEWAY) refuse("--hosts-entry", text, "is not IP=NAME");
  return { ip, name: parseHostname("--hosts-entry", text.slice(at + 1)) };
}
