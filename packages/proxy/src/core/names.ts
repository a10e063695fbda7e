import { addressAt, gatewayOf, SERVICE_SUBNETS, serviceAddress } from "./addresses.ts";
import { checkTable } from "./syntax.ts";
import { DNS_PORT, DOMAIN, NAMES_PORT, type Table } from "./table.ts";

/** Returns the files of the name server and of the script `fleet-network`, by name. @throws AssertionError for an invalid table */
export function nameFiles(table: Table, directory: string): Map<string, string> {
  checkTable(table);
  const gateway = gatewayOf(table.range);
  const settings = [
    `listen-address=${gateway}`,
    `port=${DNS_PORT}`,
    "bind-interfaces",
    "no-hosts",
    `addn-hosts=${directory}/hosts`,
    `local=/${DOMAIN}/`,
    "local-ttl=30",
    "dns-forward-max=1000",
    "cache-size=2000",
  ];
  return new Map([
    ["address", `${gateway}\n`],
    ["dnsmasq.conf", settings.map((line) => `${line}\n`).join("")],
    ["rules.nft", packetFilter(table)],
    ["hosts", hostsOf(table)],
  ]);
}

function hostsOf({ services }: Table): string {
  const lines = services.flatMap(({ address, names, slots, routes }) => {
    if (names.length === 0) return [];
    const replicas = routes.some(({ id }) => id === "all") ? [...slots.keys()].slice(1, 256) : [];
    const full = names.filter((name) => name.endsWith(DOMAIN));
    return [
      [address, ...names],
      ...replicas.map((i) => [addressAt(address, i), ...full.map((name) => `${i}.${name}`)]),
    ];
  });
  return lines.map((words) => `${words.join(" ")}\n`).join("");
}

/** The metadata services of most clouds, of Scaleway, of Alibaba Cloud, and Azure's WireServer. Some of these addresses also serve DNS and NTP. */
const METADATA_CHAIN = `  chain metadata {
    type filter hook forward priority -10
    iifname "rkt*" ip daddr { 169.254.169.254, 169.254.42.42, 100.100.100.200, 168.63.129.16 } tcp dport != 53 reject with tcp reset
  }
`;

/** Interfaces of pods that are on no bridge: those of CNI's ptp plugin, Calico and Cilium. */
const POD_INTERFACES = ["veth*", "cali*", "lxc*", "cilium_*"];

/** Containers need `ip_forward`, which would also let a neighbour on a public network use the machine as its gateway into a private one. */
const ROUTING_CHAIN = `  chain routing {
    type filter hook forward priority -10
    ct state established,related accept
    ct status dnat accept
    meta iifkind "bridge" accept
    meta oifkind "bridge" accept
    iifname "rkt-probe" accept
${POD_INTERFACES.map((name) => `    iifname "${name}" accept; oifname "${name}" accept\n`).join("")}\
    drop
  }
`;

/**
 * Returns the rules that lead to the proxy. They never change, so no conntrack entry is ever stale. Their priority is before that of the CNI
 * plugins, whose published ports match all local addresses. Only the proxy and published ports lead into the bridge of a project.
 * The chain `probe` comes after all other firewalls, and ends the connections of `isForwardingBlocked` before they leave the machine.
 */
function packetFilter({ range, blocksMetadata, blocksRouting }: Table): string {
  const gateway = gatewayOf(range);
  const services = `${serviceAddress(range, 0)}-${addressAt(serviceAddress(range, SERVICE_SUBNETS), -1)}`;
  return `table ip fleet
delete table ip fleet
table ip fleet {
  chain names {
    ip daddr ${gateway} meta l4proto { tcp, udp } th dport 53 dnat to ${gateway}:${DNS_PORT}
    ip daddr ${services} meta l4proto tcp dnat to ${gateway}:${NAMES_PORT}
  }
  chain containers { type nat hook prerouting priority -110; iifname "rkt*" jump names; }
  chain units { type nat hook output priority -110; jump names; }
  chain others {
    type filter hook input priority -10
    ip daddr ${range} iifname != "lo" iifname != "rkt*" drop
    ip daddr ${services} meta l4proto udp ct state new reject
  }
  chain projects { type filter hook forward priority -10; oifname "rktp*" ct state new ct status ! dnat drop; }
  chain probe { type filter hook forward priority 1000; iifname "rkt-probe" reject with icmp type prot-unreachable; }
${blocksMetadata === true ? METADATA_CHAIN : ""}${blocksRouting === true ? ROUTING_CHAIN : ""}\
}
`;
}
