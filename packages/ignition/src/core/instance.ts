import type { JsonObject } from "@keelson/types";
import { itemsOf, objectOf, textOf } from "./adapt/cloud-network-v1.ts";

const HOST_NAME_MAX = 64;

/** Where a metadata service has a value. */
export interface Lookup {
  readonly path: string;
  /** Keys that lead to it in an answer of JSON. Without them, the answer is the value. */
  readonly json?: readonly string[];
  /** The answer lists names, and the values are at the path with a name and this suffix. */
  readonly each?: string;
  /** Switches that disable the value. Each is a list of paths, of which the first with an answer decides. */
  readonly unless?: readonly (readonly string[])[];
}

/** Returns all strings of an answer at or below the keys of a lookup. @throws SyntaxError */
export function valuesOf(answer: string, { json }: Pick<Lookup, "json">): string[] {
  if (json === undefined || answer.trim() === "") return [answer];
  const below = (value: unknown): string[] =>
    typeof value === "string" ? [value] : Object.values(value ?? {}).flatMap(below);
  return below(json.reduce<unknown>((value, key) => objectOf(value)[key], JSON.parse(answer)));
}

/**
 * Returns the public SSH keys among lines. GCP puts a user's name before each. Keys that expire are left out, since nothing would remove them,
 * and so are those with options.
 */
export function sshKeysOf(values: readonly string[]): string[] {
  const lines = values.flatMap((value) => value.split(/[\r\n]+/)).filter((line) => !line.includes('"expireOn"'));
  const keys = lines.flatMap(
    (line) => /^(?:[\w.@-]+:)?((?:ssh|ecdsa|sk)-\S+ +AAAA[\w+/=]+(?: .*)?)$/.exec(line.trim())?.[1] ?? [],
  );
  return [...new Set(keys)];
}

/** Returns a name that the kernel accepts. People name their machines freely, and GCP adds a long domain. */
export function hostNameOf(given = ""): string | undefined {
  const name = given.trim().replaceAll(/[^A-Za-z0-9.-]+/g, "-");
  const short = name.length > HOST_NAME_MAX ? name.replace(/\..*/, "").slice(0, HOST_NAME_MAX - 1) : name;
  return short.replaceAll(/^[.-]+|[.-]+$/g, "") || undefined;
}

/** Translates OpenStack's `network_data.json` to version 1 of cloud-init's network. @throws SyntaxError */
export function openstackNetwork(text: string): string {
  const data = objectOf(JSON.parse(text));
  const listOf = (value: unknown) => itemsOf(value).map(objectOf);
  const links = listOf(data["links"]);
  const typeOf = ({ type }: JsonObject) => (type === "bond" || type === "vlan" ? type : "physical");
  // The ids are too long for names of devices.
  const names = new Map(links.map((link, i) => [link["id"], `${typeOf(link)}${i}`]));
  const servers = ({ services }: JsonObject) =>
    listOf(services)
      .filter(({ type }) => type === "dns")
      .map(({ address }) => address);
  const subnetOf = (network: JsonObject) => ({
    type: textOf(network["type"]).replace(/^ipv([46])_dhcp$/, "dhcp$1"),
    ...(/^(?:ipv[46]|static6?)$/.test(textOf(network["type"])) && {
      address: network["ip_address"],
      netmask: network["netmask"],
    }),
    gateway: network["gateway"],
    routes: network["routes"],
    dns_nameservers: [
      ...itemsOf(network["dns_nameservers"]),
      ...[...listOf(network["routes"]), network, data].flatMap(servers),
    ],
    dns_search: network["dns_search"],
  });
  const config = links.map((link) => ({
    type: typeOf(link),
    name: names.get(link["id"]),
    mac_address: link["vlan_mac_address"] ?? link["ethernet_mac_address"],
    mtu: link["mtu"],
    vlan_id: link["vlan_id"],
    vlan_link: names.get(link["vlan_link"]),
    bond_interfaces: itemsOf(link["bond_links"]).map((id) => names.get(id)),
    params: Object.fromEntries(Object.entries(link).filter(([key]) => /^bond_(?!links)/.test(key))),
    subnets: listOf(data["networks"])
      .filter((network) => network["link"] === link["id"])
      .map(subnetOf),
  }));
  return JSON.stringify({ version: 1, config });
}

/** Returns a network of cloud-init in which the interface with this MAC address has the preferred default route. */
export function preferInterface(mac: string): string {
  const primary = {
    match: { macaddress: mac.trim() },
    dhcp4: true,
    dhcp6: true,
    "dhcp4-overrides": { "route-metric": 100 },
  };
  return JSON.stringify({ version: 2, ethernets: { primary } });
}

/** Returns the addresses and ranges that GCE's load balancers forward to a machine, from its `network-interfaces`. @throws SyntaxError */
export function parseForwardedAddresses(text: string): string[] {
  return itemsOf(JSON.parse(text))
    .flatMap((item) =>
      ["forwardedIps", "forwardedIpv6s", "targetInstanceIps"].flatMap((key) => itemsOf(objectOf(item)[key])),
    )
    .map(textOf)
    .filter((address) => /^[\da-f.:]+(?:\/\d+)?$/i.test(address));
}
