import { isJsonObject, type JsonObject } from "@keelson/types";
import { isInSubnets } from "./addresses.ts";

/** Keys of version 2 for types of devices in version 1, and the field with the devices that belong to one. */
const DEVICES: Readonly<Record<string, readonly [key: string, members: string]>> = {
  physical: ["ethernets", ""],
  bond: ["bonds", "bond_interfaces"],
  bridge: ["bridges", "bridge_interfaces"],
  vlan: ["vlans", ""],
};
const DYNAMIC: Readonly<Record<string, object>> = {
  dhcp: { dhcp4: true },
  dhcp4: { dhcp4: true },
  dhcp6: { dhcp6: true },
  "ipv6_dhcpv6-stateful": { dhcp6: true },
  "ipv6_dhcpv6-stateless": { dhcp6: true },
  ipv6_slaac: { "accept-ra": true },
};

export const objectOf = (value: unknown): JsonObject => (isJsonObject(value) ? value : {});

/** Returns the items of a list, and a single value as its only item. */
export const itemsOf = (value: unknown): readonly unknown[] =>
  Array.isArray(value) ? value : value === undefined || value === null ? [] : [value];

/** Returns a number or text of a parsed file as text; "" for anything else. */
export const textOf = (value: unknown): string =>
  typeof value === "string" ? value : typeof value === "number" || typeof value === "boolean" ? String(value) : "";

/** Translates a network of cloud-init's version 1, which is a list of devices, to version 2. */
export function networkVersion2(network: JsonObject, note: (message: string) => void): JsonObject {
  const entries = itemsOf(network["config"]).map(objectOf);
  const isFor = (name: string) => (entry: JsonObject) =>
    entry["type"] === "nameserver" && (entry["interface"] ?? name) === name;
  const routes = entries.filter(({ type }) => type === "route");
  const result: Record<string, Record<string, JsonObject>> = {};
  for (const entry of entries) {
    const type = textOf(entry["type"]);
    if (type === "nameserver" || type === "route" || type === "loopback") continue;
    const [key, members = ""] = DEVICES[type] ?? [];
    if (key === undefined) {
      note(`${type} is not supported`);
      continue;
    }
    const name = textOf(entry["name"]);
    const mac = entry["mac_address"];
    (result[key] ??= {})[name] = {
      ...(mac === undefined ? {} : type === "physical" ? { match: { macaddress: mac } } : { macaddress: mac }),
      ...(entry["mtu"] === undefined ? {} : { mtu: entry["mtu"] }),
      ...(type === "vlan" ? { id: entry["vlan_id"], link: entry["vlan_link"] } : {}),
      ...(members === "" ? {} : { interfaces: entry[members], parameters: entry["params"] }),
      ...addressesOf(
        [...subnetsOf(entry), { routes: routes.filter((route) => deviceFor(route, entries) === entry) }],
        entries.filter(isFor(name)),
      ),
    };
  }
  return result;
}

const subnetsOf = (device: JsonObject): JsonObject[] => itemsOf(device["subnets"]).map(objectOf);

const fixedAddresses = (subnets: readonly JsonObject[]): string[] =>
  subnets.flatMap(({ address, netmask, prefix }) =>
    address === undefined ? [] : withPrefix(address, prefix ?? netmask),
  );

/** Returns the device for a route that names none: that with the gateway in its subnet, else the first with DHCP, else the first with an address. */
function deviceFor({ gateway }: JsonObject, devices: readonly JsonObject[]): JsonObject | undefined {
  return (
    devices.find((device) => isInSubnets(textOf(gateway), fixedAddresses(subnetsOf(device)))) ??
    devices.find((device) => subnetsOf(device).some(({ type }) => textOf(type) in DYNAMIC)) ??
    devices.find((device) => fixedAddresses(subnetsOf(device)).length > 0)
  );
}

function addressesOf(subnets: readonly JsonObject[], nameservers: readonly JsonObject[]): JsonObject {
  const gateways = subnets.map(({ gateway }) => textOf(gateway)).filter((gateway) => gateway !== "");
  const all = (key: string, global: string) => [
    ...subnets.flatMap((subnet) => itemsOf(subnet[key])),
    ...nameservers.flatMap((entry) => itemsOf(entry[global])),
  ];
  return {
    ...Object.assign({}, ...subnets.map(({ type }) => DYNAMIC[textOf(type)] ?? {})),
    addresses: fixedAddresses(subnets),
    gateway4: gateways.find((gateway) => !gateway.includes(":")),
    gateway6: gateways.find((gateway) => gateway.includes(":")),
    nameservers: { addresses: all("dns_nameservers", "address"), search: all("dns_search", "search") },
    routes: subnets
      .flatMap(({ routes }) => itemsOf(routes).map(objectOf))
      .map(({ destination, network, netmask, prefix, gateway, metric }) => ({
        to: withPrefix(destination ?? network, prefix ?? netmask),
        via: gateway,
        metric,
      })),
  };
}

/** Returns an address with the length of its prefix, which may stand in a netmask. */
function withPrefix(address: unknown, netmask: unknown): string {
  const [text, mask] = [textOf(address), textOf(netmask)];
  if (text.includes("/") || mask === "") return text;
  if (!/[.:]/.test(mask)) return `${text}/${mask}`;
  const bits = mask.split(/[.:]/).map((part) =>
    Number.parseInt(part || "0", mask.includes(":") ? 16 : 10)
      .toString(2)
      .replaceAll("0", ""),
  );
  return `${text}/${bits.join("").length}`;
}
