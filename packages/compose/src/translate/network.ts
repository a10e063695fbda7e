import type { Node } from "../node.ts";
import type { Project } from "../read/project.ts";
import { isConfined, type Membership, readMemberships } from "./membership.ts";
import { translateNetworkModes } from "./network-mode.ts";
import { nameOf, type Output } from "./output.ts";

/** More ports than this are published on the replica's machine, since each is a listener in all proxies. */
const LISTENERS_MAX = 16;
const ALIAS = /^[a-z0-9](?:[\w-]{0,46}[a-z0-9])?$/;
const HOST_NAME = /^(?=.{1,253}$)\w(?:[\w-]{0,61}\w)?(?:\.\w(?:[\w-]{0,61}\w)?)*$/;

/** Returns `PUBLISHED:TARGET` for each port of a range, or for a single one. */
function listPairs(published: string, target: string): string[] {
  const [first = 0, last = first] = target.split("-").map(Number);
  const start = Number.parseInt(published, 10);
  if (first === last) return [`${published}:${target}`];
  return Array.from({ length: Math.min(last, 65_535) - first + 1 }, (_, i) => `${start + i}:${first + i}`);
}

/** Reads one entry of `ports`. Returns undefined if the entry is refused. */
function readPort(node: Node, keepsPorts: boolean) {
  const [target = "", published = "", address = "", protocol = "tcp", mode, application] = [
    "target",
    "published",
    "host_ip",
    "protocol",
    "mode",
    "app_protocol",
    "name",
  ].map((key) => node.get(key)?.text);
  if (!/^\d+(?:-\d+)?$/.test(target))
    return node.refuse(`has ${target}, which is not [[IP:]PUBLISHED:]TARGET[/udp]: is a variable empty?`);
  const host = ["", "0.0.0.0"].includes(address) ? "" : `${address.replace(/.*:.*/, "[$&]")}:`;
  // Compose gives each replica one port of a range. Here all share the first.
  const first = target.includes("-") ? published : published.replace(/-.*/, "");
  if (first !== published) node.warn(`has a range for one target: only ${first} is used, for all replicas`);
  // Docker also opens a port without an address to IPv6 clients. With `mode: host`, the user has asked for their real
  // addresses, so only a takeover does the same there.
  const isPlain = mode !== "host" && !target.includes("-");
  const hasIpv6 = ["", "::"].includes(address) && protocol === "tcp" && (isPlain || keepsPorts);
  return {
    node,
    target,
    published: first,
    host,
    ipv6Pairs: hasIpv6 ? listPairs(first, target) : [],
    protocol,
    mode,
    isHttp: application === "http",
    isLocal: protocol !== "tcp" || host !== "" || mode === "host" || target.includes("-"),
  };
}

/**
 * Translates `ports` and `expose`. Ports are on all ingress machines, unless the service stays on its machine or needs
 * its clients' addresses. With `keepsPorts`, as after a takeover from Docker, the proxy gets only those that ask for
 * it.
 */
export function translatePorts(out: Output, isPinned: boolean, keepsPorts = false): void {
  const isJob = out.last("Type") === "oneshot";
  const nodes = out.service.get("ports")?.items ?? [];
  const ports = nodes.map((node) => readPort(node, keepsPorts)).filter((port) => port !== undefined);
  const exposed = out.service.get("expose")?.items ?? [];
  if (out.last("Network") !== undefined) return ports[0]?.node.warn("has no effect with this network_mode");
  const isSingle = Number(out.last("Replicas") ?? 1) <= 1;
  const prefersHere = isSingle && !keepsPorts && (isPinned || ports.some(({ isLocal }) => isLocal));
  const staysHere = isJob || out.last("Global") === "true" || ports.length > LISTENERS_MAX || prefersHere;
  const isClosed = isConfined(out);
  const listeners = Math.max(ports.length, ports.flatMap(({ ipv6Pairs }) => ipv6Pairs).length);
  for (const { node, target, published, host, ipv6Pairs, protocol, mode, isLocal } of ports) {
    const staysAsInDocker = keepsPorts && mode !== "ingress";
    if (isClosed) node.warn(`has no effect, as under Docker, because all networks of ${out.name} are internal`);
    else if (Number(published) === 0)
      node.warn(`names no port of the machine, so only other services reach ${target}: write ${target}:${target}`);
    else if (staysAsInDocker && !isSingle)
      node.refuse(
        `publishes port ${published} as Docker did, which suits one replica. To put the cluster's proxy in front of several, write {published: ${published}, target: ${target}, mode: ingress}`,
      );
    else if (isLocal || staysHere || staysAsInDocker) {
      if (keepsPorts && mode === "ingress")
        node.refuse(
          `has mode: ingress, but the cluster's proxy cannot serve port ${published}, for example because it is UDP or has an address. Remove that mode`,
        );
      out.text("PublishPort", node, `${host}${published}:${target}/${protocol}`);
      if (ipv6Pairs.length > 0 && !isJob && listeners <= LISTENERS_MAX)
        for (const pair of ipv6Pairs) out.add("X-Fleet", "PublishIPv6", pair, node);
      else if (host.startsWith("["))
        node.warn("has no effect: only a single TCP port on all addresses opens to IPv6 clients");
    } else {
      out.add("X-Fleet", "Listen", `${published}:${target}`, node);
      // An application that admits only private addresses would otherwise admit everybody, unnoticed.
      if (mode !== "ingress")
        node.warn(
          `passes port ${published} through the cluster's proxy, so every client appears to have a private address. To keep the addresses, write {published: ${published}, target: ${target}, mode: host}; to accept the proxy, write mode: ingress`,
        );
    }
  }
  // A replica is ready when this port answers. Of several, one may be unused; and a database may block a client that only connects.
  const isWeb = out.last("Host") !== undefined || out.last("HealthPath") !== undefined;
  const tcp = [
    ...ports.filter(({ protocol }) => protocol === "tcp"),
    ...(isWeb ? exposed.map((node) => ({ node, target: node.text.replace("/tcp", ""), isHttp: true })) : []),
  ];
  const main =
    tcp.find(({ isHttp }) => isHttp) ??
    (isWeb || new Set(tcp.map(({ target }) => target)).size === 1 ? tcp[0] : tcp.find(({ target }) => target === "80"));
  if (main === undefined || isJob || out.last("Port") !== undefined || !/^\d+$/.test(main.target)) return;
  if (isWeb || main.isHttp || !isPinned)
    out.add("X-Fleet", "Port", `${main.target}${isWeb || main.isHttp ? "/http" : ""}`, main.node);
}

/** The names of a project's services. One that is unique and valid in all networks of its service is an `Alias=`, which version 0.5.0 knows too. */
class Names {
  readonly #owners: Map<string, Output>;
  readonly #inNetworks = new Map<Output, Map<string, Set<string>>>();

  constructor(outputs: readonly Output[]) {
    this.#owners = new Map(outputs.map((out) => [out.name, out]));
  }

  findOwner(name: string): Output | undefined {
    return this.#owners.get(name.toLowerCase());
  }

  listAliases(out: Output, network: string): string[] {
    return [...(this.#inNetworks.get(out)?.get(network) ?? [])];
  }

  /** Gives a service a name in one of its networks, by default in all of them. */
  add(out: Output, node: Node | undefined, given = node?.text, only?: Membership): void {
    const name = given?.toLowerCase();
    if (node === undefined || !name || this.#owners.get(name) === out) return;
    if (!HOST_NAME.test(name) || name === "localhost")
      return node.warn(`is no name for other services, which must call ${out.name}`);
    const all = readMemberships(out);
    if (!this.#owners.has(name) && (only === undefined || all.length === 1)) {
      this.#owners.set(name, out);
      return out.add("X-Fleet", ALIAS.test(name) ? "Alias" : "LocalName", name, node);
    }
    const own = this.#inNetworks.get(out) ?? new Map<string, Set<string>>();
    this.#inNetworks.set(out, own);
    for (const network of only === undefined ? all : [only])
      own.set(network.name, new Set(own.get(network.name)).add(name));
  }
}

/** Translates the networks and names of all services. */
export function translateNetworks(project: Project, outputs: readonly Output[]): void {
  const names = new Names(outputs);
  project.root.get("networks");
  for (const out of outputs) {
    nameService(out, names);
    translateLinks(out, names);
  }
  translateNetworkModes(outputs);
  const isDivided = new Set(outputs.map((out) => listNetworkNames(out)).filter(Boolean)).size > 1;
  for (const out of outputs) {
    const hasNetworks = joinNetworks(out, names);
    const servers = translateResolver(out, outputs.length === 1 && !hasNetworks);
    describeNetworks(out, servers);
    if (isDivided) warnOfForgery(out);
  }
}

const listNetworkNames = (out: Output): string =>
  readMemberships(out)
    .map(({ name, isInternal }) => (isInternal ? `${name} (internal)` : name))
    .sort()
    .join(", ");

function nameService(out: Output, names: Names): void {
  const { service, project } = out;
  const networks = readMemberships(out);
  names.add(out, service, service.origin.key);
  // Its name in Swarm.
  if (HOST_NAME.test(`${project.name}_${out.name}`)) names.add(out, service, `${project.name}_${out.name}`);
  names.add(out, service.get("container_name"));
  names.add(out, service.get("hostname"));
  for (const network of networks) {
    const { use } = network;
    // The name servers of version 0.5.0 add NAME.NETWORK only for the default network.
    const isKnown = networks.length > 1 || network.name === `${project.name}_default`;
    for (const name of isKnown ? [] : [out.name, service.peek("container_name")?.text])
      if (name && HOST_NAME.test(`${name}.${network.name}`)) names.add(out, use, `${name}.${network.name}`);
    for (const item of use?.get("aliases")?.items ?? []) names.add(out, item, item.text, network);
  }
}

function translateLinks(out: Output, names: Names): void {
  const { service, project } = out;
  for (const link of service.get("links")?.items ?? []) {
    const [name = "", alias = name] = link.text.split(":");
    if (project.leftOut.has(name)) continue;
    const target =
      names.findOwner(nameOf(name)) ?? link.refuse(`names ${name}, which is not defined or needs --profile`);
    if (target === undefined) continue;
    if (service.peek("network_mode")?.text === "bridge")
      link.warn(
        `sets no variables such as ${alias.toUpperCase()}_PORT, as Docker's default bridge does: connect to the name ${alias}`,
      );
    // Under Docker only the linking service knows the alias. Here its connections would also go to the other holder.
    const holder = names.findOwner(alias) ?? target;
    if (holder === target) names.add(target, link, alias);
    else link.refuse(`calls ${target.name} ${alias}, which is already a name of ${holder.name}: choose another alias`);
    out.add("Unit", "After", `${target.name}.service`, link);
  }
  // Without an alias, a link adds nothing to a shared network.
  for (const link of service.get("external_links")?.items ?? []) {
    const [name, alias = name] = link.text.split(":");
    if (alias !== name)
      link.refuse(`cannot rename ${name}: give that service the alias ${alias} in a network that both share`);
  }
}

/** Returns whether the service needs more than the default network. */
function joinNetworks(out: Output, names: Names): boolean {
  const networks = readMemberships(out);
  const words = networks.map(({ name, isInternal, isExternal }) =>
    [
      name,
      ...(isInternal ? ["internal"] : []),
      ...(isExternal ? ["external"] : []),
      ...names.listAliases(out, name).map((alias) => `alias=${alias}`),
    ].join(":"),
  );
  if (words.every((word) => word === `${out.project.name}_default`)) return false;
  for (const [i, word] of words.entries()) out.add("X-Fleet", "Networks", word, networks[i]?.use ?? out.service);
  return true;
}

/** Returns the servers that the cluster's name server asks on behalf of the service. */
function translateResolver(out: Output, isAlone: boolean): string[] {
  const { service } = out;
  for (const item of service.get("extra_hosts")?.items ?? []) out.text("AddHost", item, item.text.replace("=", ":"));
  // A container that has no services to find can ask its servers itself, even one on its own loopback address.
  const isDirect = isAlone || out.last("Network") !== undefined;
  const servers = (service.get("dns")?.items ?? []).flatMap((item) => {
    if (isDirect || item.text === "") out.text("DNS", item);
    else if (/^127\.|^::1$/.test(item.text))
      item.warn(
        `leaves out ${item.text}, because the name server that knows the other services runs outside the container`,
      );
    else return item;
    return [];
  });
  for (const item of servers) out.add("X-Fleet", "NameServer", item.text, item);
  for (const item of service.get("dns_search")?.items ?? []) out.text("DNSSearch", item);
  return servers.map(({ text }) => text);
}

/** The description is part of the unit, so other networks replace the container, as under Docker. That ends the connections that they no longer allow. */
function describeNetworks(out: Output, servers: readonly string[]): void {
  const networks = listNetworkNames(out);
  if (networks === "" || (networks === `${out.project.name}_default` && servers.length === 0)) return;
  const asking = servers.length === 0 ? "" : `, asking ${servers.join(", ")}`;
  out.add("Unit", "Description", `container ${out.name} in ${networks}${asking}`, out.service);
}

/** A machine knows the networks of a container by its address. */
function warnOfForgery(out: Output): void {
  const { service } = out;
  if (out.last("Network") === "host" || out.last("Network") === "none") return;
  const added = service.peek("cap_add")?.items.find(({ text }) => /^(?:CAP_)?(?:NET_RAW|NET_ADMIN|ALL)$/i.test(text));
  added?.warn(
    `has ${added.text}, with which ${out.name} can forge its address and enter the other networks of its project`,
  );
}
