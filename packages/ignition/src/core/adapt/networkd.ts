import { CoreError } from "@keelson/types";
import { type KeyFile, listOf } from "./key-file.ts";

/** A file of systemd.network(5) or systemd.netdev(5). */
export interface NetworkFile {
  readonly name: string;
  readonly text: string;
}

/** A connection uses something that systemd-networkd does otherwise or not at all. */
export class NetworkError extends CoreError<"ERR_IGNITION_NETWORK"> {
  readonly code = "ERR_IGNITION_NETWORK";
}

/** Kinds of devices that networkd creates. */
export const KINDS: Readonly<Record<string, string>> = { bond: "bond", bridge: "bridge", vlan: "vlan" };
const BOND_OPTIONS: Readonly<Record<string, readonly [name: string, unit: string]>> = {
  mode: ["Mode", ""],
  miimon: ["MIIMonitorSec", "ms"],
  updelay: ["UpDelaySec", "ms"],
  downdelay: ["DownDelaySec", "ms"],
  lacp_rate: ["LACPTransmitRate", ""],
  xmit_hash_policy: ["TransmitHashPolicy", ""],
  fail_over_mac: ["FailOverMACPolicy", ""],
};
const BRIDGE_OPTIONS: Readonly<Record<string, string>> = {
  priority: "Priority",
  "forward-delay": "ForwardDelaySec",
  "hello-time": "HelloTimeSec",
  "max-age": "MaxAgeSec",
  "ageing-time": "AgeingTimeSec",
};
const BOND_MODES = ["balance-rr", "active-backup", "balance-xor", "broadcast", "802.3ad", "balance-tlb", "balance-alb"];

const isOff = (value = ""): boolean => /^(?:false|off|no|0)$/.test(value);
const isOn = (value = ""): boolean => /^(?:true|on|yes|1)$/.test(value);

/** A connection with the settings of NetworkManager, by `section.key`. */
export interface Connection {
  readonly id: string;
  /** `ethernet`, `bond`, `bridge` or `vlan`. */
  readonly type: string;
  /** Name of the device; empty for an ethernet device that is matched otherwise. */
  readonly device: string;
  readonly values: KeyFile;
}

/**
 * Returns the files of systemd-networkd for connections. networkd uses the first file that matches a device, in the order of their numbers.
 *
 * @throws NetworkError
 */
export function connectionFiles(connections: readonly Connection[], order: number): readonly NetworkFile[] {
  return connections.flatMap((connection) => {
    const prefix = `${order}-${connection.id.replaceAll(/[^\w.-]/g, "_")}`;
    const device = deviceOf(connection);
    const network = { name: `${prefix}.network`, text: networkOf(connection, connections) };
    return device === undefined ? [network] : [{ name: `${prefix}.netdev`, text: device }, network];
  });
}

/** Returns the .netdev file of a device that does not exist by itself. */
function deviceOf({ type, device, values }: Connection): string | undefined {
  const kind = KINDS[type];
  if (kind === undefined) return undefined;
  const lines = ["[NetDev]", `Name=${device}`, `Kind=${kind}`];
  const mac = values.get("ethernet.cloned-mac-address");
  if (mac !== undefined) lines.push(`MACAddress=${mac}`);
  if (type === "vlan") lines.push("", "[VLAN]", `Id=${values.get("vlan.id") ?? ""}`);
  if (type === "bond") {
    lines.push("", "[Bond]");
    for (const [key, [name, unit]] of Object.entries(BOND_OPTIONS)) {
      const value = values.get(`bond.${key}`);
      if (value !== undefined)
        lines.push(`${name}=${key === "mode" ? (BOND_MODES[Number(value)] ?? value) : value}${unit}`);
    }
  }
  if (type === "bridge") lines.push("", "[Bridge]", `STP=${isOff(values.get("bridge.stp")) ? "no" : "yes"}`);
  for (const [key, name] of Object.entries(BRIDGE_OPTIONS))
    if (values.has(`bridge.${key}`)) lines.push(`${name}=${values.get(`bridge.${key}`)}`);
  return `${lines.join("\n")}\n`;
}

function networkOf({ id, device, values }: Connection, all: readonly Connection[]): string {
  const mtu = values.get("ethernet.mtu");
  const link = [
    ...(mtu === undefined ? [] : [`MTUBytes=${mtu}`]),
    ...(isOff(values.get("connection.autoconnect")) ? ["ActivationPolicy=manual"] : []),
  ];
  const lines = [
    "[Match]",
    ...matchOf(device, values),
    "",
    ...(link.length === 0 ? [] : ["[Link]", ...link, ""]),
    "[Network]",
  ];
  const controller = values.get("connection.controller") ?? values.get("connection.master") ?? "";
  if (controller !== "") {
    const owner = all.find((one) => [one.id, one.device, one.values.get("connection.uuid")].includes(controller));
    if (owner === undefined) throw new NetworkError(`${id}: the connection ${controller} is not in this configuration`);
    lines.push(`${owner.type === "bridge" ? "Bridge" : "Bond"}=${owner.device}`);
    if (owner.values.get("bond.primary") === device) lines.push("PrimarySlave=yes");
    return `${lines.join("\n")}\n`;
  }
  const vlans = all.filter((one) => one.type === "vlan" && [device, id].includes(one.values.get("vlan.parent") ?? ""));
  lines.push(...vlans.map((vlan) => `VLAN=${vlan.device}`), ...addressing(values));
  return `${lines.join("\n")}\n`;
}

/** Returns what a device must have. VLANs and bonds share the address of a device, but not its permanent one. */
function matchOf(device: string, values: KeyFile): readonly string[] {
  const [mac, driver] = [values.get("ethernet.mac-address"), values.get("match.driver")];
  const lines = [
    ...(mac === undefined ? [] : [`PermanentMACAddress=${mac}`]),
    ...(device === "" ? [] : [`Name=${device}`]),
    ...(driver === undefined ? [] : [`Driver=${driver}`]),
  ];
  return lines.length === 0 ? ["Type=ether", "Kind=!*"] : lines;
}

/** Returns how both families get addresses, name servers and routes. */
function addressing(values: KeyFile): readonly string[] {
  const method = { ipv4: values.get("ipv4.method") ?? "auto", ipv6: values.get("ipv6.method") ?? "auto" };
  const isAuto = { ipv4: method.ipv4 === "auto", ipv6: method.ipv6 === "auto" || method.ipv6 === "dhcp" };
  const lines = [`DHCP=${isAuto.ipv4 ? (isAuto.ipv6 ? "yes" : "ipv4") : isAuto.ipv6 ? "ipv6" : "no"}`];
  lines.push(`IPv6AcceptRA=${isAuto.ipv6 ? "yes" : "no"}`);
  if (method.ipv6 === "disabled" || method.ipv6 === "ignore") lines.push("LinkLocalAddressing=no");
  const routes: string[] = [];
  for (const family of ["ipv4", "ipv6"] as const) {
    const get = (key: string) => values.get(`${family}.${key}`);
    // -1 is the default of the device.
    const ownMetric = /^\d+$/.exec(get("route-metric") ?? "")?.[0] ?? "";
    const gateways = new Set(get("gateway") === undefined ? [] : [get("gateway") ?? ""]);
    for (const [key, value] of values) {
      const [, kind] = new RegExp(`^${family}\\.(address|route)(?:\\d+|es|s)?$`).exec(key) ?? [];
      if (kind === "address") {
        const [address = "", gateway] = value.split(/[,;]/);
        if (address !== "") lines.push(`Address=${address}`);
        if (gateway !== undefined && gateway !== "") gateways.add(gateway);
      } else if (kind === "route" && value !== "") {
        const [destination = "", hop = "", metric = ownMetric] = value.split(",");
        routes.push("", "[Route]", `Destination=${destination}`);
        if (hop !== "") routes.push(`Gateway=${hop}`);
        if (metric !== "") routes.push(`Metric=${metric}`);
        const options = values.get(`${key}_options`) ?? "onlink=false";
        if (!/^onlink=(?:true|false)$/.test(options)) throw new NetworkError(`${key}_options has no translation`);
        if (options === "onlink=true") routes.push("GatewayOnLink=yes");
      }
    }
    for (const gateway of isOn(get("never-default")) ? [] : gateways) {
      if (ownMetric === "") lines.push(`Gateway=${gateway}`);
      else routes.push("", "[Route]", `Gateway=${gateway}`, `Metric=${ownMetric}`);
    }
    lines.push(...listOf(get("dns")).map((server) => `DNS=${server}`));
    if (isAuto[family]) routes.push(...automatic(family, get, ownMetric));
    const domains = listOf(get("dns-search"));
    if (domains.length > 0) lines.push(`Domains=${domains.map((one) => one.replace(/^~?$/, "~.")).join(" ")}`);
  }
  return [...lines, ...routes];
}

/** Returns the sections that say what to take from DHCP and from router advertisements. */
function automatic(family: "ipv4" | "ipv6", get: (key: string) => string | undefined, metric: string): string[] {
  const when = (condition: boolean, line: string) => (condition ? [line] : []);
  const ignoresRoutes = isOn(get("ignore-auto-routes"));
  const dns = when(isOn(get("ignore-auto-dns")), "UseDNS=no");
  const client = [
    ...when(get("dhcp-hostname") !== undefined, `Hostname=${get("dhcp-hostname")}`),
    ...when(isOff(get("dhcp-send-hostname")), "SendHostname=no"),
    ...dns,
  ];
  const routing = [
    ...when(ignoresRoutes || isOn(get("never-default")), "UseGateway=no"),
    ...when(ignoresRoutes, family === "ipv4" ? "UseRoutes=no" : "UseRoutePrefix=no"),
    ...when(metric !== "", `RouteMetric=${metric}`),
  ];
  const sections =
    family === "ipv4" ? { DHCPv4: [...client, ...routing] } : { DHCPv6: client, IPv6AcceptRA: [...dns, ...routing] };
  return Object.entries(sections).flatMap(([name, lines]) => (lines.length === 0 ? [] : ["", `[${name}]`, ...lines]));
}
