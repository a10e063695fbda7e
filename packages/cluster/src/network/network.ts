import { randomInt } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { networkInterfaces } from "node:os";
import { run } from "@keelson/host/command";
import { listOptional } from "@keelson/host/optional";
import { isProcessAlive } from "@keelson/linux";
import { ClusterError } from "@keelson/vm";

const NETNS_DIRECTORY = "/run/netns";
const PREFIX = "keelson-";
/** Bridge that connects the machines while there is no partition. */
const PEER_BRIDGE = "peer";
/** Bridge between the machines and the host. */
const HOST_BRIDGE = "mgmt";
/** Address at which machines reach services of the host. It is the same in every cluster, because each has its own namespace. */
export const SERVICE_ADDRESS = "10.77.1.2";

/**
 * Type of network interfaces. `veth`: two in each machine's namespace, one to the other machines and one to the host. `tap`: one to the
 * host, for a VM that runs in the hub's namespace and reaches the others through a {@link Hub}.
 */
export type CardKind = "veth" | "tap";

/** The interfaces of all machines, or a function that returns those of one. Machines with different kinds reach each other at their `hostAddress`. */
type Cards = CardKind | ((name: string) => CardKind);

/** Arguments of an `ip(8)` command. */
type IpCommand = readonly string[];

/** Names and addresses of a cluster's network namespaces. */
export interface NetworkPlan {
  /** Namespace with the bridges, without a machine. */
  readonly hub: string;
  /** Name of the host's interface to the cluster. */
  readonly hostInterface: string;
  readonly hostAddress: string;
  readonly machines: readonly MachineNetwork[];
}

/** Names and addresses of one machine. */
export interface MachineNetwork {
  readonly name: string;
  readonly netns: string;
  /** Address on the network between machines, which partitions split. */
  readonly peerAddress: string;
  /** Address on the network to the host, which partitions do not affect. */
  readonly hostAddress: string;
  /** Address on the network of the host's services. */
  readonly serviceSideAddress: string;
  /** Name of the bridge port that connects it to the other machines. */
  readonly port: string;
  /** Name of a VM's interface to the host, in the hub's namespace. */
  readonly tap: string;
}

/** Assigns names and addresses to machines. `subnet` is the third byte of the host's network. */
export function planNetwork(pid: number, subnet: number, names: readonly string[]): NetworkPlan {
  const id = `${PREFIX}${pid}-${subnet}`;
  return {
    hub: id,
    hostInterface: `kl${subnet}-${pid}`.slice(0, 15),
    hostAddress: `10.78.${subnet}.1`,
    machines: names.map((name, i) => ({
      name,
      netns: `${id}-${name}`,
      peerAddress: `10.77.0.${i + 11}`,
      hostAddress: `10.78.${subnet}.${i + 11}`,
      serviceSideAddress: `10.77.1.${i + 11}`,
      port: `p${i}`,
      tap: `t${i}`,
    })),
  };
}

/** Returns the commands that create the network. All interfaces belong to namespaces, so deleting those removes everything. */
export function setUpCommands(plan: NetworkPlan, cards: Cards): IpCommand[] {
  const { hub, hostInterface } = plan;
  const listWith = (kind: CardKind) =>
    plan.machines.filter(({ name }) => (typeof cards === "string" ? cards : cards(name)) === kind);
  return [
    ["netns", "add", hub],
    ["-n", hub, "link", "add", HOST_BRIDGE, "type", "bridge"],
    ["-n", hub, "address", "add", `${SERVICE_ADDRESS}/24`, "dev", HOST_BRIDGE],
    ["-n", hub, "link", "set", HOST_BRIDGE, "up"],
    ["link", "add", hostInterface, "type", "veth", "peer", "name", "host", "netns", hub],
    ["-n", hub, "link", "set", "host", "master", HOST_BRIDGE, "up"],
    ["address", "add", `${plan.hostAddress}/24`, "dev", hostInterface],
    ["link", "set", hostInterface, "up"],
    ...vethCommands(plan, listWith("veth")),
    ...tapCommands(hub, listWith("tap")),
  ];
}

function vethCommands({ hub, machines: all }: NetworkPlan, machines: readonly MachineNetwork[]): IpCommand[] {
  if (machines.length === 0) return [];
  return [
    ["-n", hub, "link", "add", PEER_BRIDGE, "type", "bridge"],
    ["-n", hub, "link", "set", PEER_BRIDGE, "up"],
    ...machines.flatMap((machine) => [
      ["netns", "add", machine.netns],
      ["-n", machine.netns, "link", "set", "lo", "up"],
      ...cable(hub, machine.netns, "eth0", machine.port, PEER_BRIDGE, machine.peerAddress),
      ...cable(hub, machine.netns, "eth1", `h${all.indexOf(machine)}`, HOST_BRIDGE, machine.hostAddress),
      ["-n", machine.netns, "address", "add", `${machine.serviceSideAddress}/24`, "dev", "eth1"],
    ]),
  ];
}

function tapCommands(hub: string, machines: readonly MachineNetwork[]): IpCommand[] {
  return machines.flatMap(({ tap }) => [
    ["-n", hub, "tuntap", "add", "dev", tap, "mode", "tap"],
    ["-n", hub, "link", "set", tap, "master", HOST_BRIDGE, "up"],
  ]);
}

function cable(hub: string, netns: string, card: string, port: string, bridge: string, address: string): IpCommand[] {
  return [
    ["-n", netns, "link", "add", card, "type", "veth", "peer", "name", port, "netns", hub],
    ["-n", hub, "link", "set", port, "master", bridge, "up"],
    ["-n", netns, "address", "add", `${address}/24`, "dev", card],
    ["-n", netns, "link", "set", card, "up"],
  ];
}

/** Returns the commands that partition the network: they create a bridge for each group and move the machines' ports to it. */
export function partitionCommands(plan: NetworkPlan, groups: readonly (readonly string[])[]): IpCommand[] {
  return groups.flatMap((group, i) => {
    const bridge = `g${i}`;
    return [
      ["-n", plan.hub, "link", "add", bridge, "type", "bridge"],
      ["-n", plan.hub, "link", "set", bridge, "up"],
      ...plan.machines
        .filter((machine) => group.includes(machine.name))
        .map((machine) => ["-n", plan.hub, "link", "set", machine.port, "master", bridge]),
    ];
  });
}

/** Returns the commands that end a partition. */
export function healCommands(plan: NetworkPlan, groupCount: number): IpCommand[] {
  return [
    ...plan.machines.map((machine) => ["-n", plan.hub, "link", "set", machine.port, "master", PEER_BRIDGE]),
    ...Array.from({ length: groupCount }, (_, i) => ["-n", plan.hub, "link", "delete", `g${i}`]),
  ];
}

/** The network namespaces of a cluster. */
export class ClusterNetwork implements AsyncDisposable {
  readonly plan: NetworkPlan;
  #groupCount = 0;

  private constructor(plan: NetworkPlan) {
    this.plan = plan;
  }

  /** Creates the network. First removes networks of processes that have ended. */
  static async create(names: readonly string[], cards: Cards): Promise<ClusterNetwork> {
    await sweepNetworks();
    const network = new ClusterNetwork(planNetwork(process.pid, freeSubnet(), names));
    try {
      await runAll(setUpCommands(network.plan, cards));
      // Machines can reach the host but nothing beyond it, even if the host is a router.
      await writeFile(`/proc/sys/net/ipv4/conf/${network.plan.hostInterface}/forwarding`, "0");
    } catch (cause) {
      await network[Symbol.asyncDispose]();
      throw new ClusterError(
        "cannot make the network namespaces of the machines (needs root and iproute2)",
        {},
        { cause },
      );
    }
    return network;
  }

  async partition(groups: readonly (readonly string[])[]): Promise<void> {
    await this.heal();
    this.#groupCount = groups.length;
    await runAll(partitionCommands(this.plan, groups));
  }

  async heal(): Promise<void> {
    const count = this.#groupCount;
    this.#groupCount = 0;
    if (count > 0) await runAll(healCommands(this.plan, count));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const netns of [...this.plan.machines.map((machine) => machine.netns), this.plan.hub]) {
      await run(["ip", "netns", "delete", netns], { check: false });
    }
  }
}

async function runAll(commands: readonly IpCommand[]): Promise<void> {
  for (const command of commands) await run(["ip", ...command]);
}

/** Removes the namespaces of processes that have ended. */
export async function sweepNetworks(): Promise<void> {
  for (const name of await listOptional(NETNS_DIRECTORY)) {
    const pid = /^keelson-(\d+)-\d+(-|$)/.exec(name)?.[1];
    if (pid !== undefined && !isProcessAlive(Number(pid))) await run(["ip", "netns", "delete", name], { check: false });
  }
}

/** Returns x for a network 10.78.x.0/24 that no interface of the host uses. */
function freeSubnet(): number {
  const used = new Set(
    Object.values(networkInterfaces())
      .flatMap((list) => list ?? [])
      .map((entry) => entry.address.split(".").slice(0, 3).join(".")),
  );
  for (let tries = 0; tries < 100; tries++) {
    const subnet = randomInt(1, 255);
    if (!used.has(`10.78.${subnet}`)) return subnet;
  }
  throw new ClusterError("no free network in 10.78.0.0/16: end other clusters (keelson cluster down)");
}
