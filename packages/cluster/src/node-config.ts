import { envFile, type MachineSpec } from "@keelson/vm";

/** Addresses of a machine. */
export interface NodeAddress {
  readonly spec: MachineSpec;
  /** Address on the network between machines. */
  readonly peerAddress: string;
  /** Address on the network to the host. */
  readonly hostAddress: string;
}

export const ETCD_CLIENT_PORT = 2379;
export const ETCD_PEER_PORT = 2380;
export const FLEET_PORT = 49153;
const CLUSTER_TOKEN = "keelson";

/** Returns a machine's `etcd.env`, the environment file of etcd.service. */
export function etcdEnv(node: NodeAddress, all: readonly NodeAddress[]): string {
  const peer = (n: NodeAddress) => `http://${n.peerAddress}:${ETCD_PEER_PORT}`;
  return envFile({
    ETCD_NAME: node.spec.name,
    ETCD_LISTEN_CLIENT_URLS: `http://0.0.0.0:${ETCD_CLIENT_PORT}`,
    ETCD_ADVERTISE_CLIENT_URLS: `http://${node.peerAddress}:${ETCD_CLIENT_PORT}`,
    ETCD_LISTEN_PEER_URLS: `http://${node.peerAddress}:${ETCD_PEER_PORT}`,
    ETCD_INITIAL_ADVERTISE_PEER_URLS: peer(node),
    ETCD_INITIAL_CLUSTER: all.map((n) => `${n.spec.name}=${peer(n)}`).join(","),
    ETCD_INITIAL_CLUSTER_STATE: "new",
    ETCD_INITIAL_CLUSTER_TOKEN: CLUSTER_TOKEN,
    // Images of earlier releases do not know the mode `adaptive`.
    ETCD_AUTO_COMPACTION_RETENTION: "1h",
  });
}

/** Returns a machine's `fleet.env`. Lists its own etcd first, then the others as a fallback. */
export function fleetEnv(node: NodeAddress, all: readonly NodeAddress[]): string {
  const others = all.filter((n) => n !== node).map((n) => `http://${n.peerAddress}:${ETCD_CLIENT_PORT}`);
  return envFile({
    ...fleetMachine(node.spec, node.peerAddress),
    FLEET_ETCD_SERVERS: [`http://127.0.0.1:${ETCD_CLIENT_PORT}`, ...others].join(","),
    // fleetd announces the first HTTP address to the other machines, which forward requests for journals and status to it.
    FLEET_LISTEN: [
      "unix:///run/fleet.sock",
      ...new Set([node.peerAddress, node.hostAddress].map((address) => `http://${address}:${FLEET_PORT}`)),
    ].join(","),
  });
}

function fleetMachine({ name, metadata }: MachineSpec, address: string): Record<string, string> {
  return {
    FLEET_NAME: name,
    FLEET_PUBLIC_IP: address,
    FLEET_METADATA: Object.entries(metadata)
      .map(([key, value]) => `${key}=${value}`)
      .join(","),
  };
}

/**
 * Returns the settings of a machine in a cluster with mTLS, where fleetd finds the members by itself. Such a machine has one address for the host and for the
 * other machines. `routes` lead those through the network between machines, so that a partition separates them.
 */
export function mtlsSettings(node: NodeAddress, all: readonly NodeAddress[]) {
  const others = all.filter((one) => one !== node);
  return {
    fleet: envFile(fleetMachine(node.spec, node.hostAddress)),
    routes: others.map((one) => `[Route]\nDestination=${one.hostAddress}/32\nGateway=${one.peerAddress}\n`).join(""),
  };
}

/** Returns a .network file of systemd-networkd for one interface. */
export function networkFile(mac: string, addresses: readonly string[]): string {
  return [
    "[Match]",
    `MACAddress=${mac}`,
    "",
    "[Network]",
    ...addresses.map((address) => `Address=${address}`),
    "LinkLocalAddressing=no",
    "IPv6AcceptRA=no",
    "LLDP=no",
    "",
  ].join("\n");
}
