import { cloudNetworkFiles } from "@keelson/ignition";
import { listAddressLosses } from "./address-losses.ts";
import { KEPT_PREFIX, SPARE_CARDS_FILE, type Texts } from "./network-files.ts";
import { orderByMetrics, splitHops } from "./route-order.ts";
import type { Link, Route, Survey } from "./survey.ts";

const ETHERNET_MTU = 1_500;
/** The lowest metric for a default route that might be offered on an interface that has none now. It must not win. */
const SPARE_METRIC = 4_096;
/** The sections of cloud-init's network configuration, by the kind of an interface. */
const SECTIONS: Readonly<Record<string, string>> = {
  card: "ethernets",
  bond: "bonds",
  bridge: "bridges",
  vlan: "vlans",
};
/** The names that cloud-init has for the options of a bond, by those of `ip`. */
const BOND_OPTIONS = {
  mode: "mode",
  miimon: "mii-monitor-interval",
  updelay: "up-delay",
  downdelay: "down-delay",
  ad_lacp_rate: "lacp-rate",
  xmit_hash_policy: "transmit-hash-policy",
  fail_over_mac: "fail-over-mac-policy",
  primary: "primary",
};
/** Routes with these origins come back by themselves. */
const AUTOMATIC = ["kernel", "dhcp", "ra", "redirect"];
/** Name servers that run on the server itself: on loopback, and Tailscale's. */
const LOCAL_RESOLVER = /^(?:127\.|::1$|0\.0\.0\.0$|100\.100\.100\.100$|fd7a:115c:a1e0::53$)/;

/** The bridges that Docker, Podman, CNI, LXC and Incus make for themselves. */
const CONTAINER_BRIDGE = /^(?:docker|br-[\da-f]{12}$|podman|cni|lx[cd]br|incusbr)/;
const NO_AUTOMATIC_ADDRESS = `# The old system took its gateway from router advertisements, but no address.
[IPv6AcceptRA]
UseAutonomousPrefix=no
`;
const FAMILIES = [4, 6] as const;
const DEFAULT_DESTINATION = { 4: "0.0.0.0/0", 6: "::/0" } as const;

type Running = Pick<Survey, "links" | "routes" | "hasRoutingRules" | "resolvers">;

/** A route with one next hop. */
interface Path extends Omit<Route, "nexthops" | "via"> {
  readonly family: 4 | 6;
}

/** The network of a running system, as Keelson OS can have it. */
export interface KeptNetwork {
  /** Files for /etc/systemd/network. */
  readonly files: Texts;
  /** The names of the network cards that it uses. */
  readonly cards: readonly string[];
  /** All addresses of the kept interfaces, including leased ones. */
  readonly addresses: readonly string[];
  /** What has no translation, such as `the interface wg0`. */
  readonly leftOut: readonly string[];
}

/** Translates the kernel's state, whatever has configured it, by way of cloud-init's version 2. */
export function translateNetwork(running: Running): KeptNetwork {
  const { links } = running;
  const paths = FAMILIES.flatMap((family) => pathsOf(running.routes[family], family));
  const addressed = links.filter((link) => addressesOf(link).length > 0);
  const kept = [...new Set(addressed.flatMap((link) => stackOf(link, links)))];
  const names = kept.map(({ ifname }) => ifname);
  const own = kept.flatMap(addressesOf).map(({ local }) => local);
  const uplink = paths.find((path) => path.dst === "default" && usesOneOf(path, names))?.dev ?? names[0];
  const leftOut = listLeftOut(running, kept, paths);
  const pathsVia = (link: Link) => paths.filter(({ dev }) => dev === link.ifname);
  const sources = kept.flatMap((link) => fixedAddressesOf(link, pathsVia(link))).map(({ local }) => local);
  const nameservers = nameServersOf(running.resolvers, own);
  const hasLease = own.length > sources.length;
  const hasResolver = running.resolvers.some((text) => /^nameserver/m.test(text));
  if (nameservers === undefined && hasResolver && !hasLease)
    leftOut.push("the server's own name server. The machine resolves no names until you add DNS= to its network file");
  const spareMetric = Math.max(
    SPARE_METRIC,
    ...paths.map(({ dst, metric = 0 }) => (dst === "default" ? metric + 1 : 0)),
  );
  const config: Record<string, Record<string, object>> = {};
  for (const link of kept) {
    const ownPaths = pathsVia(link);
    const fields = {
      ...deviceOf(link, kept),
      ...addressingOf(link, ownPaths, { sources, spareMetric }, (note) => leftOut.push(note)),
      ...(link.ifname === uplink && { nameservers }),
    };
    (config[SECTIONS[kindOf(link)] ?? ""] ??= {})[link.ifname] = fields;
  }
  const files = cloudNetworkFiles(JSON.stringify({ version: 2, ...config }), (note) => leftOut.push(note));
  return {
    files: {
      ...Object.fromEntries(files.map(({ name, text }) => [name.replace(/^\d+-/, KEPT_PREFIX), text])),
      ...Object.fromEntries(
        kept
          .filter((link) => takesOnlyRoutes(link, pathsVia(link)))
          .map(({ ifname }) => [`${KEPT_PREFIX}${ifname}.network.d/addresses.conf`, NO_AUTOMATIC_ADDRESS]),
      ),
      [SPARE_CARDS_FILE]: formatSpareCards(spareMetric),
    },
    cards: kept.filter((link) => kindOf(link) === "card").map(({ ifname }) => ifname),
    addresses: own,
    leftOut: [...new Set(leftOut)],
  };
}

/** Describes the interfaces, routes and addresses that the translation drops. */
function listLeftOut(running: Running, kept: readonly Link[], paths: readonly Path[]): string[] {
  const { links } = running;
  const names = kept.map(({ ifname }) => ifname);
  const dropped = links.filter((link) => addressesOf(link).length > 0 && !kept.includes(link));
  const ofDaemons = paths.filter((path) => usesOneOf(path, names) && !isFixed(path) && !isAutomatic(path));
  const monitored = kept.filter((link) => Number(link.linkinfo?.info_data?.["arp_interval"]) > 0);
  return [
    ...dropped.filter((link) => !isOfContainers(link)).map(({ ifname }) => `the interface ${ifname}`),
    ...ofDaemons.map(({ protocol }) => `the routes of ${protocol}`),
    ...monitored.map(({ ifname }) => `the ARP monitoring of ${ifname}`),
    ...FAMILIES.flatMap((family) => running.routes[family].flatMap((route) => listLosses(route, family, names))),
    ...links.filter((link) => kept.includes(link) || kindOf(link) === "card").flatMap(listAddressLosses),
    ...(running.hasRoutingRules ? ["the rules and tables of policy routing"] : []),
  ];
}

/** Reports whether a route or a next hop goes through one of some interfaces. */
const usesOneOf = ({ dev }: Pick<Route, "dev">, names: readonly string[]): boolean =>
  dev !== undefined && names.includes(dev);

/**
 * The image uses DHCP on all other cards. They keep their gateways, so that a server with a replaced card can be
 * reached.
 */
const formatSpareCards = (
  metric: number,
): string => `# Cards that the old system did not use must not take the default route.
[DHCPv4]
RouteMetric=${metric}

[IPv6AcceptRA]
RouteMetric=${metric}
`;

const kindOf = (link: Link): string => link.linkinfo?.info_kind ?? (link.link_type === "ether" ? "card" : "other");

const addressesOf = (link: Link) => link.addr_info.filter(({ scope }) => scope === "global" || scope === "site");

/**
 * `ip` does not print the origin `boot`, which routes have unless their program names another. ifupdown2 gives its
 * gateways the origin `kernel`, although the kernel makes no such route.
 */
const originOf = ({ protocol = "boot", gateway }: Route): string =>
  protocol === "kernel" && gateway !== undefined ? "static" : protocol;

const isAutomatic = (route: Route): boolean => AUTOMATIC.includes(originOf(route)) || route.expires !== undefined;

const isFixed = (path: Route): boolean => !isAutomatic(path) && ["boot", "static"].includes(originOf(path));

const hasAnnouncedGateway = (paths: readonly Path[]): boolean =>
  paths.some((path) => path.family === 6 && path.dst === "default" && isAutomatic(path));

/** Reports whether an interface hears router advertisements, and still has only fixed IPv6 addresses. */
function takesOnlyRoutes(link: Link, paths: readonly Path[]): boolean {
  const addresses = addressesOf(link).filter(({ family }) => family === "inet6");
  return hasAnnouncedGateway(paths) && addresses.length > 0 && addresses.every(({ dynamic }) => dynamic !== true);
}

/** A bond gives its own address to its cards. */
export const permanentMacOf = (link: Link): string | undefined =>
  link.permaddr ?? link.linkinfo?.info_slave_data?.perm_hwaddr ?? link.address;

/**
 * Splits routes into one path for each next hop, with metrics that keep their order. IPv6 joins the next hops of one
 * metric into one route again. IPv4 uses only one of them, so each next hop needs its own metric.
 */
function pathsOf(all: readonly Route[], family: 4 | 6): Path[] {
  // A route for some sources becomes one for all, so it must not compete with the route that the others have.
  const hasGeneralRoute = ({ dst }: Route) => all.some((other) => other.dst === dst && other.from === undefined);
  const routes = all.filter((route) => route.from === undefined || !hasGeneralRoute(route));
  const ordered = family === 4 ? orderByMetrics(routes.flatMap(splitHops)) : orderByMetrics(routes).flatMap(splitHops);
  return ordered.map(({ via, ...route }) => ({ ...route, family, gateway: route.gateway ?? via?.host }));
}

/** Describes what the translation drops of a fixed route. @param names the interfaces that are kept */
function listLosses(route: Route, family: 4 | 6, names: readonly string[]): string[] {
  const { dst, type, metrics = [], nexthops = [] } = route;
  if (!isFixed(route)) return [];
  if (type !== undefined) return [`the ${type} route to ${dst}`];
  if (![route, ...nexthops].some((hop) => usesOneOf(hop, names))) return [];
  const settings = metrics.flatMap(Object.keys).map((key) => `the setting ${key} of the route to ${dst}`);
  if (route.from !== undefined) settings.push(`the separate routing of the sources in ${route.from}`);
  const weights = new Set(nexthops.map(({ weight }) => weight));
  if (family === 4 && nexthops.length > 1) settings.push(`the balancing of the route to ${dst} over its gateways`);
  else if (weights.size > 1) settings.push(`the weights of the route to ${dst}`);
  return settings;
}

/** Containers and their bridges go with the old system. */
const isOfContainers = (link: Link): boolean =>
  kindOf(link) === "veth" || (kindOf(link) === "bridge" && CONTAINER_BRIDGE.test(link.ifname));

/** Returns an interface and all that it is built on, or nothing if no network card is among them. */
function stackOf(link: Link, links: readonly Link[]): Link[] {
  const kind = kindOf(link);
  if (kind === "card") return [link];
  if (SECTIONS[kind] === undefined) return [];
  const lower = links.filter(({ ifname, master }) => (kind === "vlan" ? ifname === link.link : master === link.ifname));
  const below = lower.flatMap((each) => stackOf(each, links));
  return below.length === 0 ? [] : [link, ...below];
}

/** Returns how to find or create an interface. Providers filter by MAC address, so each keeps the one that it has. */
function deviceOf(link: Link, kept: readonly Link[]): object {
  const data = link.linkinfo?.info_data ?? {};
  const parent = kept.find(({ ifname }) => ifname === link.link);
  const mtu = link.mtu === ETHERNET_MTU && (parent?.mtu ?? ETHERNET_MTU) === ETHERNET_MTU ? undefined : link.mtu;
  const macaddress = /^[\da-f:]+$/.exec(link.address ?? "")?.[0];
  const interfaces = kept.filter(({ master }) => master === link.ifname).map(({ ifname }) => ifname);
  switch (kindOf(link)) {
    case "bond": {
      const options = Object.entries(BOND_OPTIONS).filter(([key]) =>
        /^[\w.+-]+$/.test(`${(data[key] as string) || ""}`),
      );
      const parameters = Object.fromEntries(options.map(([key, name]) => [name, data[key]]));
      return { mtu, macaddress, interfaces, parameters };
    }
    case "bridge":
      return { mtu, macaddress, interfaces, parameters: { stp: Number(data["stp_state"]) > 0 } };
    case "vlan":
      return { mtu, id: Number(data["id"]), link: link.link, ...(macaddress !== parent?.address && { macaddress }) };
    default: {
      const permanent = permanentMacOf(link);
      const isInBond = kept.some((each) => each.ifname === link.master && kindOf(each) === "bond");
      return { mtu, match: { macaddress: permanent }, ...(macaddress !== permanent && !isInBond && { macaddress }) };
    }
  }
}

/** Returns the addresses of an interface that were neither leased nor announced. */
function fixedAddressesOf(link: Link, paths: readonly Path[]): Link["addr_info"] {
  const ofDhcp = paths.filter(({ family, protocol }) => family === 4 && protocol === "dhcp");
  const addresses = addressesOf(link);
  // A lease need not have a lifetime. Its routes then tell which address it is.
  const hasLease = addresses.some(({ family, dynamic }) => family === "inet" && dynamic === true);
  const isLease = (local: string) => !hasLease && ofDhcp.some(({ prefsrc }) => prefsrc === local);
  return addresses.filter(({ local, dynamic }) => dynamic !== true && !isLease(local));
}

/** What the routes of one interface depend on in the others. */
interface Routing {
  /** The fixed addresses of all interfaces, which a route can keep as its source. */
  readonly sources: readonly string[];
  /** A metric that loses against all present default routes. */
  readonly spareMetric: number;
}

/**
 * Returns the addresses and routes of an interface. What was leased or announced stays so.
 *
 * @param note receives what is left out
 */
function addressingOf(
  link: Link,
  paths: readonly Path[],
  { sources, spareMetric }: Routing,
  note: (message: string) => void,
): object {
  const ofDhcp = paths.filter(({ family, protocol }) => family === 4 && protocol === "dhcp");
  const all = addressesOf(link);
  const fixed = fixedAddressesOf(link, paths);
  const isLeased = (wanted: string) => all.some((each) => each.family === wanted && !fixed.includes(each));
  const dhcp4 = isLeased("inet");
  const leasedDefault = dhcp4 ? paths.find(({ family, dst }) => family === 4 && dst === "default") : undefined;
  // dhclient does not mark its routes.
  const isOfDhclient = ({ family, dst, protocol }: Path) =>
    dhcp4 &&
    ofDhcp.length === 0 &&
    family === 4 &&
    protocol === undefined &&
    ["default", leasedDefault?.gateway].includes(dst);
  const routes = paths.filter((path) => isFixed(path) && !isOfDhclient(path));
  const sourceOf = (path: Path) => (routes.includes(path) ? sources.find((one) => one === path.prefsrc) : undefined);
  const leased = all.filter((each) => !fixed.includes(each)).map(({ local }) => local);
  for (const path of paths) {
    const { prefsrc, protocol, dst } = path;
    // The kernel and DHCP choose the same source again.
    if (prefsrc === undefined || protocol === "kernel" || leased.includes(prefsrc)) continue;
    if (sourceOf(path) === undefined) note(`the source address ${prefsrc} of the route to ${dst}`);
  }
  // Hetzner's switches drop what is sent directly to a neighbour, so a route overrides the subnet. Which of the two wins depends on their order.
  const isOverridden = (host: string, bits: number) =>
    routes.some(({ family, dst, gateway }) => family === 4 && gateway !== undefined && dst === subnetOf(host, bits));
  return {
    dhcp4,
    ...(dhcp4 && {
      // The live system and the installed one have different machine IDs.
      "dhcp-identifier": "mac",
      "dhcp4-overrides": { "route-metric": leasedDefault === undefined ? spareMetric : (leasedDefault.metric ?? 0) },
    }),
    "accept-ra": isLeased("inet6") || hasAnnouncedGateway(paths),
    addresses: fixed.map(({ family, local, address: peer, prefixlen }) =>
      peer !== undefined || isOverridden(local, prefixlen)
        ? `${local}/${family === "inet" ? 32 : 128}`
        : `${local}/${prefixlen}`,
    ),
    routes: [
      ...fixed.flatMap(({ address: peer, prefixlen }) => (peer === undefined ? [] : { to: `${peer}/${prefixlen}` })),
      ...routes.map((path) => ({
        to: path.dst === "default" ? DEFAULT_DESTINATION[path.family] : path.dst,
        via: path.gateway,
        from: sourceOf(path),
        metric: path.metric,
        "on-link": path.flags.includes("onlink"),
      })),
    ],
  };
}

/** Returns the subnet of an IPv4 address, as `ip route` prints it. */
function subnetOf(host: string, bits: number): string {
  const number = host.split(".").reduce((sum, part) => sum * 256 + Number(part), 0);
  const first = number - (number % 2 ** (32 - bits));
  return `${[24, 16, 8, 0].map((shift) => (first >>> shift) & 255).join(".")}/${bits}`;
}

/** Returns the name servers and search domains of the first file that names a server outside this machine. */
function nameServersOf(resolvers: readonly string[], own: readonly string[]): object | undefined {
  for (const text of resolvers) {
    const addresses = Array.from(
      text.matchAll(/^nameserver[ \t]+([\da-f.:]+)/gim),
      ([, address = ""]) => address,
    ).filter((address) => !LOCAL_RESOLVER.test(address) && !own.includes(address));
    const search = /^(?:search|domain)[ \t]+(.*)/m.exec(text)?.[1]?.split(/\s+/) ?? [];
    if (addresses.length > 0) return { addresses, search: search.filter((name) => /^\w[\w.-]*$/.test(name)) };
  }
  return undefined;
}
