import { isJsonObject, type JsonObject } from "@keelson/types";
import { parse } from "yaml";
import { itemsOf, networkVersion2, objectOf, textOf } from "./cloud-network-v1.ts";
import { type Connection, connectionFiles, NetworkError, type NetworkFile } from "./networkd.ts";

/** Sorts after the files that people write (`10-lan.network`), and before those of the system (`80-…`). */
const ORDER = 50;
const TYPES: Readonly<Record<string, string>> = {
  ethernets: "ethernet",
  bonds: "bond",
  bridges: "bridge",
  vlans: "vlan",
};
const KNOWN =
  /^(?:match|set-name|dhcp[46]|dhcp4-overrides|accept-ra|addresses|gateway[46]|nameservers|routes|mtu|optional|critical|renderer|wakeonlan|dhcp-identifier|interfaces|parameters|id|link)$/;
/** Names of NetworkManager for options of a bond that are called otherwise. */
const BOND: Readonly<Record<string, string>> = {
  mii_monitor_interval: "miimon",
  transmit_hash_policy: "xmit_hash_policy",
  up_delay: "updelay",
  down_delay: "downdelay",
  fail_over_mac_policy: "fail_over_mac",
};

/**
 * Translates the network that Proxmox, libvirt and others describe for cloud-init (`network-config`, versions 1 and 2) to files of systemd-networkd.
 *
 * @param note receives what is left out
 * @throws NetworkError
 */
export function cloudNetworkFiles(text: string, note: (message: string) => void): readonly NetworkFile[] {
  const outer = objectOf(parse(text));
  const given = "network" in outer ? objectOf(outer["network"]) : outer;
  if (given["config"] === "disabled" || Object.keys(given).length === 0) return [];
  const version = Number(given["version"]);
  if (version !== 1 && version !== 2)
    throw new NetworkError(`version ${textOf(given["version"])} is not known: use 1 or 2`);
  const network = version === 1 ? networkVersion2(given, note) : given;
  const devices = Object.entries(TYPES).flatMap(([key, type]) =>
    Object.entries(objectOf(network[key])).map(([id, fields]) => ({ id, type, fields: objectOf(fields) })),
  );
  for (const key of Object.keys(network))
    if (TYPES[key] === undefined && key !== "version" && key !== "renderer") note(`${key} is not supported`);
  const connections = devices.map((device) => {
    for (const key of Object.keys(device.fields)) if (!KNOWN.test(key)) note(`${key} of ${device.id} is not supported`);
    const owner = devices.find(({ fields }) => itemsOf(fields["interfaces"]).includes(device.id));
    return connectionOf(device, owner?.id);
  });
  return connectionFiles(connections, ORDER);
}

interface Device {
  readonly id: string;
  readonly type: string;
  readonly fields: JsonObject;
}

function connectionOf({ id, type, fields }: Device, controller: string | undefined): Connection {
  const match = objectOf(fields["match"]);
  const values = new Map<string, string>();
  const set = (key: string, value: unknown) => {
    if (textOf(value) !== "") values.set(key, textOf(value));
  };
  set("ethernet.mac-address", match["macaddress"]);
  set("match.driver", match["driver"]);
  set("ethernet.mtu", fields["mtu"]);
  set("connection.controller", controller);
  set("vlan.id", fields["id"]);
  set("vlan.parent", fields["link"]);
  for (const [name, value] of Object.entries(objectOf(fields["parameters"]))) {
    const key = name.replace(/^(?:bond|bridge)[-_]/, "").replaceAll("-", "_");
    set(`${type}.${BOND[key] ?? key}`, value);
  }
  setAddresses(fields, set);
  const isMatched = type === "ethernet" && Object.keys(match).length > 0;
  return { id, type, device: isMatched ? textOf(match["name"]) : id, values };
}

function setAddresses(fields: JsonObject, set: (key: string, value: unknown) => void): void {
  // An address with options is an object whose key is the address.
  const addresses = itemsOf(fields["addresses"]).map((one) => (isJsonObject(one) ? (Object.keys(one)[0] ?? "") : one));
  const routes = itemsOf(fields["routes"]).map(objectOf);
  // A device with an address and a gateway of its own does not need what routers announce.
  const gateways = [fields["gateway6"], ...routes.map(({ via }) => via)].map(textOf);
  const isFixed = [addresses, gateways].every((list) => list.some((one) => familyOf(one) === "ipv6"));
  const isAnnounced = typeof fields["accept-ra"] === "boolean" ? fields["accept-ra"] : !isFixed;
  set("ipv4.method", fields["dhcp4"] === true ? "auto" : "manual");
  set("ipv6.method", fields["dhcp6"] === true || isAnnounced ? "auto" : "manual");
  for (const [i, address] of addresses.entries()) set(`${familyOf(address)}.address${i + 1}`, address);
  set("ipv4.gateway", fields["gateway4"]);
  set("ipv6.gateway", fields["gateway6"]);
  const { addresses: servers, search } = objectOf(fields["nameservers"]);
  set("ipv4.dns", [...new Set(itemsOf(servers))].join(";"));
  set("ipv4.dns-search", itemsOf(search).join(";"));
  if (objectOf(fields["dhcp4-overrides"])["use-dns"] === false) set("ipv4.ignore-auto-dns", true);
  for (const [i, route] of routes.entries()) {
    const family = familyOf(route["via"] ?? route["to"]);
    const to = route["to"] === "default" ? (family === "ipv6" ? "::/0" : "0.0.0.0/0") : route["to"];
    set(`${family}.route${i + 1}`, [to, route["via"], route["metric"]].map(textOf).join(","));
    if (route["on-link"] === true) set(`${family}.route${i + 1}_options`, "onlink=true");
  }
}

const familyOf = (address: unknown): "ipv4" | "ipv6" => (textOf(address).includes(":") ? "ipv6" : "ipv4");
