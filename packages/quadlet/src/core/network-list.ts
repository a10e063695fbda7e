import {
  NAMES_PLUGIN,
  type NetworkConfig,
  parseFlag,
  parseInteger,
  RequestError,
  refuse,
} from "@keelson/pods/internal";
import { crc32 } from "@keelson/types";
import { overlaps, parseSubnet } from "./subnet.ts";

/** A range of addresses of a network. */
export interface NetworkRange {
  readonly subnet: string;
  readonly gateway?: string;
  readonly rangeStart?: string;
  readonly rangeEnd?: string;
}

/** Settings of a `.network` file: podman-systemd.unit(5), "Network units". */
export interface NetworkSettings {
  /** `NetworkName=`, by default `systemd-NAME`. */
  readonly name: string;
  readonly driver: "bridge" | "macvlan" | "ipvlan";
  /** `Subnet=` with its `Gateway=` and `IPRange=`. */
  readonly ranges: readonly NetworkRange[];
  readonly hasIpv6: boolean;
  readonly isInternal: boolean;
  /** Whether containers find each other by name: not with `DisableDNS=`. */
  readonly hasNames: boolean;
  /** `DNS=`: servers for all containers of the network that have no own ones. */
  readonly nameservers: readonly string[];
  /** `Options=`: those of podman-network-create(1), and Docker's names for some of them. */
  readonly options: Readonly<Record<string, string>>;
  readonly labels?: Readonly<Record<string, string>>;
}

const MODES = { bridge: [], macvlan: ["bridge", "private", "vepa", "passthru"], ipvlan: ["l2", "l3", "l3s"] } as const;

/** Stands for the number of an instance in the configuration of a template's network. rt-create chooses it, so that instances differ. */
const INSTANCE = "<n>";

/** Reports whether each instance of a template has a network of its own: the name has a specifier, such as `systemd-shop-%i`. */
export function hasInstances({ name }: Pick<NetworkSettings, "name">): boolean {
  return name.includes("%");
}

/** Returns the subnet that holds those of all instances of a template. */
export function wholeSubnet(subnet: string): string {
  return subnet.replace(`.${INSTANCE}.0/24`, ".0.0/16").replace(`:${INSTANCE}::/64`, "::/32");
}

/**
 * Returns the subnets of a network: those of its settings, and a free one for each family of addresses that it lacks. As with podman they are in
 * 10.89.0.0/16 and fd00::/8. They follow from the name. If the machine already uses that of IPv4, `rt-create` replaces it.
 *
 * @throws RequestError when no subnet is free, or the driver needs one
 */
export function chooseRanges(settings: NetworkSettings, taken: readonly string[]): readonly NetworkRange[] {
  const { name, driver, ranges, hasIpv6 } = settings;
  if (driver !== "bridge") {
    if (ranges.length > 0) return ranges;
    throw new RequestError(`Driver=${driver} needs Subnet=, since containers cannot ask a DHCP server for an address`);
  }
  const lacks = (isIpv6: boolean) => ranges.every(({ subnet }) => subnet.includes(":") !== isIpv6);
  const others = [...taken, ...ranges.map(({ subnet }) => subnet)].map((subnet) => parseSubnet("Subnet=", subnet));
  const choose = (subnetOf: (n: number) => string): NetworkRange => {
    for (let i = 0; i < 256; i++) {
      const subnet = subnetOf(i);
      if (!others.some((other) => overlaps(other, parseSubnet("Subnet=", wholeSubnet(subnet))))) return { subnet };
    }
    throw new RequestError(`no subnet is free for the network ${name}: choose one with Subnet=`, { network: name });
  };
  // podman's pools begin with 10.89.0.0/16, 10.90.0.0/15 and 10.92.0.0/14.
  const ipv4 = (i: number) =>
    hasInstances(settings)
      ? `10.${90 + ((hashOf(name) + i) % 38)}.${INSTANCE}.0/24`
      : `10.89.${(hashOf(name) + i) % 256}.0/24`;
  const ipv6 = (i: number) => {
    const hex = hashOf(`${name} ${i}`).toString(16).padStart(8, "0");
    return `fd89:${hex.slice(0, 4)}:${hasInstances(settings) ? INSTANCE : hex.slice(4)}::/64`;
  };
  return [
    ...ranges,
    ...(ranges.length === 0 || (hasIpv6 && lacks(false)) ? [choose(ipv4)] : []),
    ...(hasIpv6 && lacks(true) ? [choose(ipv6)] : []),
  ];
}

/**
 * Returns the CNI configuration of a network, for a file in net.d. `ranges` are those of {@link chooseRanges}. Sources: CNI SPEC.md 1.0.0; the
 * plugins of containernetworking-plugins 1.1.
 *
 * @throws RequestError for an invalid option
 */
export function networkConfiguration(
  settings: NetworkSettings,
  ranges: readonly NetworkRange[],
): NetworkConfig & { readonly args?: unknown; readonly chosenSubnet?: string } {
  const { name, driver, isInternal, nameservers, labels = {} } = settings;
  const { hasRoute, isIsolated, isManaged, ...device } = readOptions(settings);
  const families = [...new Set(ranges.map(({ subnet }) => (subnet.includes(":") ? "::/0" : "0.0.0.0/0")))];
  const main = {
    type: driver,
    ...device,
    ...(driver === "bridge" && isManaged ? { isGateway: !isInternal, ipMasq: !isInternal, hairpinMode: true } : {}),
    ipam: {
      type: "host-local",
      dataDir: "/run/rkt/ipam",
      ranges: ranges.map((range) => [range]),
      ...(isInternal || !hasRoute ? {} : { routes: families.map((dst) => ({ dst })) }),
    },
    ...(nameservers.length === 0 ? {} : { dns: { nameservers } }),
  };
  const further = [
    ...(isManaged ? [{ type: "portmap", capabilities: { portMappings: true }, snat: true }] : []),
    ...(isIsolated ? [{ type: "firewall", ingressPolicy: "same-bridge" }] : []),
    ...(settings.hasNames ? [{ type: NAMES_PLUGIN, domainName: "dns.podman" }] : []),
  ];
  const chosen = ranges.slice(settings.ranges.length).find(({ subnet }) => !subnet.includes(":"));
  return {
    cniVersion: "0.4.0",
    name,
    // For rt-create, which may replace it.
    ...(chosen === undefined ? {} : { chosenSubnet: chosen.subnet }),
    // As podman stores them.
    ...(Object.keys(labels).length === 0 ? {} : { args: { podman_labels: labels } }),
    plugins: [main, ...(driver === "bridge" ? further : [])],
  };
}

/** Fields of the driver's configuration, and two that concern others. */
interface Options {
  readonly hasRoute: boolean;
  readonly isIsolated: boolean;
  /** Whether rkt creates the bridge and translates addresses. Otherwise it belongs to the administrator. */
  readonly isManaged: boolean;
  readonly [field: string]: unknown;
}

function readOptions(settings: NetworkSettings): Options {
  const { name, driver, options } = settings;
  const hash = hashOf(name).toString(16).padStart(8, "0");
  const bridge = hasInstances(settings) ? `rkt-${hash.slice(0, 6)}${INSTANCE}` : `rkt-${hash}`;
  const isBridge = driver === "bridge";
  const found: Record<string, unknown> = isBridge ? { bridge } : {};
  let [hasRoute, isIsolated, isManaged] = [true, false, true];
  for (const [key, value] of Object.entries(options)) {
    const option = `Options=${key}`;
    if (key === "mtu" || key === "com.docker.network.driver.mtu")
      found["mtu"] = parseInteger(option, value, 0, 2 ** 31 - 1);
    else if (key === "no_default_route") hasRoute = !parseFlag(option, value);
    else if (isBridge && key === "vlan") found["vlan"] = parseInteger(option, value, 0, 4094);
    else if (isBridge && key === "mode" && /^(un)?managed$/.test(value)) isManaged = value === "managed";
    else if (isBridge && key === "isolate") isIsolated = value === "strict" || parseFlag(option, value);
    else if (key === (isBridge ? "com.docker.network.bridge.name" : "parent") || key === "interface_name")
      found[isBridge ? "bridge" : "master"] = checkInterface(option, value);
    else if (!isBridge && key === "mode") {
      const modes: readonly string[] = MODES[driver];
      if (!modes.includes(value)) refuse(option, value, `is none of ${modes.join(", ")}`);
      found["mode"] = value;
    } else {
      const way = /bridge|interface/.test(key) ? `; write InterfaceName=${value}` : "";
      refuse("Options=", `${key}=${value}`, `has no meaning for Driver=${driver}${way}`);
    }
  }
  return { ...found, hasRoute, isIsolated, isManaged };
}

/** Checks the name of an interface, which Linux limits to 15 bytes. */
function checkInterface(option: string, value: string): string {
  return /^[A-Za-z0-9_][A-Za-z0-9_.-]{0,14}$/.test(value.replaceAll(/%[A-Za-z]/g, "1"))
    ? value
    : refuse(option, value, "is not the name of an interface");
}

function hashOf(text: string): number {
  return crc32(0, new TextEncoder().encode(text));
}
