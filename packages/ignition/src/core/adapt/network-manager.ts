import { parseKeyFile } from "./key-file.ts";
import { type Connection, connectionFiles, KINDS, NetworkError, type NetworkFile } from "./networkd.ts";

const settings = (...patterns: readonly string[]) => new RegExp(`^(?:${patterns.join("|")})$`);

/** Settings that `connectionFiles` reads. */
const TRANSLATED = settings(
  "match.driver",
  "connection.(?:id|uuid|type|interface-name|master|controller|slave-type|port-type|autoconnect)",
  "vlan.(?:id|parent|interface-name)",
  "ethernet.(?:mac-address|cloned-mac-address|mtu)",
  "bond.(?:mode|miimon|primary|lacp_rate|xmit_hash_policy|updelay|downdelay|fail_over_mac|interface-name)",
  "bridge.(?:stp|priority|forward-delay|hello-time|max-age|ageing-time|interface-name)",
  "ipv[46].(?:method|address\\d*|addresses|gateway|dns|dns-search|route\\d+|route\\d+_options|routes)",
  "ipv[46].(?:never-default|route-metric|ignore-auto-dns|ignore-auto-routes|dhcp-hostname|dhcp-send-hostname)",
);
/** What only NetworkManager needs to know: which connection starts when, and who may change it. */
const NEEDLESS = settings(
  "connection.(?:timestamp|autoconnect-.*|permissions|multi-connect|wait-device-timeout)",
  "user\\..*",
  "vlan.flags",
  "ipv[46].(?:may-fail|dhcp-timeout|required-timeout)",
);
/** Settings without which the machine is still reachable. */
const IGNORED = settings(
  "connection.(?:zone|lldp|mdns)",
  "proxy\\..*",
  "ethernet.(?:auto-negotiate|mac-address-blacklist|wake-on-lan)",
  "bridge.vlan-filtering",
  "ipv[46].(?:dns-priority|dns-options|dhcp-client-id|addr-gen-mode|ip6-privacy)",
);

/** Returns the settings of a connection that have an effect in NetworkManager and none here. */
export function ignoredSettings(text: string): string[] {
  return [...parseKeyFile(text)].flatMap(([key, value]) =>
    IGNORED.test(key) && !/=(?:|default|false)$|^ipv4.dhcp-client-id=mac$/.test(`${key}=${value}`) ? key : [],
  );
}

/**
 * Translates connections of NetworkManager to files of systemd-networkd.
 *
 * @param files texts of the key files by name
 * @throws NetworkError
 */
export function networkFiles(files: ReadonlyMap<string, string>): readonly NetworkFile[] {
  return connectionFiles(
    [...files].map(([file, text]) => readConnection(file, text)),
    10,
  );
}

function readConnection(file: string, text: string): Connection {
  const values = parseKeyFile(text);
  const id = values.get("connection.id") ?? file.replace(/\.nmconnection$/, "");
  const type = (values.get("connection.type") ?? "ethernet").replace(/^802-3-/, "");
  if (type !== "ethernet" && KINDS[type] === undefined)
    throw new NetworkError(`connections of type ${type} are not supported: write /etc/systemd/network/NAME.network`);
  const unknown = [...values.keys()].find(
    (key) => ![TRANSLATED, NEEDLESS, IGNORED].some((known) => known.test(key)) && values.get(key) !== "",
  );
  if (unknown !== undefined)
    throw new NetworkError(
      `${unknown} has no translation: write /etc/systemd/network/NAME.network instead of this file`,
    );
  if (!/^(?:(?:[\da-f]{2}:){5}[\da-f]{2})?$/i.test(values.get("ethernet.cloned-mac-address") ?? ""))
    throw new NetworkError("ethernet.cloned-mac-address has no translation unless it is an address");
  const device = values.get("connection.interface-name") ?? values.get(`${type}.interface-name`) ?? "";
  if (device === "" && type !== "ethernet") throw new NetworkError(`${id}: interface-name is missing`);
  return { id, type, device, values };
}
