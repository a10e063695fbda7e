import { join } from "node:path";
import type { MachineSpec } from "@keelson/vm";
import type { Programs } from "./programs.ts";

/** Files and ports of a machine made of processes. */
export interface MachineLayout {
  readonly spec: MachineSpec;
  readonly directory: string;
  readonly etcdData: string;
  readonly unitsDirectory: string;
  readonly unitManagerSocket: string;
  readonly fleetSocket: string;
  readonly fleetPort: number;
  readonly clientPort: number;
  /** Port on which etcd listens for peers. */
  readonly peerPort: number;
  /** Port of the proxy that other members use as its peer address, and that implements partitions. */
  readonly peerProxyPort: number;
}

/** The ports of a machine. They stay the same when its directory is used again. */
export type MachinePorts = Pick<MachineLayout, "clientPort" | "peerPort" | "peerProxyPort" | "fleetPort">;

/** Returns the layout of a machine below `root`. */
export function layoutOf(root: string, spec: MachineSpec, ports: MachinePorts): MachineLayout {
  const directory = join(root, spec.name);
  return {
    spec,
    directory,
    etcdData: join(directory, "etcd"),
    unitsDirectory: join(directory, "units"),
    unitManagerSocket: join(directory, "units.sock"),
    fleetSocket: join(directory, "fleet.sock"),
    ...ports,
  };
}

export const CLUSTER_TOKEN = "keelson";

/** Returns the value of `--initial-cluster`. It must be the same on every machine, because etcd derives member ids from it. */
export function initialCluster(layouts: readonly MachineLayout[]): string {
  return layouts.map((l) => `${l.spec.name}=${peerUrl(l)}`).join(",");
}

export function peerUrl(layout: MachineLayout): string {
  return `http://127.0.0.1:${layout.peerProxyPort}`;
}

export function clientUrl(layout: MachineLayout): string {
  return `http://127.0.0.1:${layout.clientPort}`;
}

/** Returns the command line of the machine's etcd. */
export function etcdArgv(programs: Programs, layout: MachineLayout, all: readonly MachineLayout[]): string[] {
  return [
    ...programs.etcd,
    `--name=${layout.spec.name}`,
    `--data-dir=${layout.etcdData}`,
    `--listen-client-urls=${clientUrl(layout)}`,
    `--advertise-client-urls=${clientUrl(layout)}`,
    `--listen-peer-urls=http://127.0.0.1:${layout.peerPort}`,
    `--initial-advertise-peer-urls=${peerUrl(layout)}`,
    `--initial-cluster=${initialCluster(all)}`,
    "--initial-cluster-state=new",
    `--initial-cluster-token=${CLUSTER_TOKEN}`,
    "--auto-compaction-mode=adaptive",
  ];
}

/** Returns the command line of the machine's fleetd. `etcdUrls` has its own etcd first, then proxies to the others. */
export function fleetdArgv(programs: Programs, layout: MachineLayout, etcdUrls: readonly string[]): string[] {
  const metadata = Object.entries(layout.spec.metadata)
    .map(([key, value]) => `${key}=${value}`)
    .join(",");
  return [
    ...programs.fleetd,
    `--name=${layout.spec.name}`,
    `--machine-id=${layout.spec.machineId}`,
    "--public-ip=127.0.0.1",
    `--metadata=${metadata}`,
    `--etcd-servers=${etcdUrls.join(",")}`,
    "--unit-manager=embedded",
    `--unit-manager-socket=${layout.unitManagerSocket}`,
    `--units-directory=${layout.unitsDirectory}`,
    // The socket is for clients, the port for other machines, which forward requests for journals.
    `--listen=unix://${layout.fleetSocket},http://127.0.0.1:${layout.fleetPort}`,
  ];
}

/** Returns the command line of the machine's embedded unit manager, the parent process of its units. */
export function unitManagerArgv(programs: Programs, layout: MachineLayout): string[] {
  return [
    ...programs.fleetd,
    "unit-manager",
    `--directory=${layout.unitsDirectory}`,
    `--socket=${layout.unitManagerSocket}`,
    `--machine-id=${layout.spec.machineId}`,
  ];
}
