import type { Memory } from "@keelson/host/memory";
import type { Table } from "@keelson/proxy/core";
import type { FileEntries, Runtime } from "@keelson/service-records/schemas";
import type { UnitName } from "@keelson/types";
import type { Readiness } from "../replicas/core/health/readiness.ts";
import type { Suspicion } from "../replicas/core/health/suspicion.ts";
import type { Footprint } from "../replicas/core/rollout/room.ts";
import type { LocalReplica } from "../traffic/core/table.ts";

export type Address = Pick<LocalReplica, "address" | "autoPort">;

/** A replica whose files are on this machine. */
export interface Installed extends Address {
  /** Of its unit file. */
  readonly hash: string;
  readonly runtime: Runtime;
  /** See `ReplicaInfo`. Both are missing if version 0.5.0 has installed it. */
  readonly revision?: number;
  readonly layer?: string;
  readiness: Readiness;
  /** See `LocalReplica.healthHost`. */
  healthHost?: string;
  /** See `ReplicaInfo.awaitedPorts`. */
  readonly awaitedPorts?: readonly number[];
  /** See `ReplicaInfo.loopbackPorts`. */
  readonly loopbackPorts?: readonly number[];
  /** See `HealthReport.unnamedVolumes`. Known once its container has started. */
  unnamedVolumes?: readonly string[];
  /** Missing if version 0.4.0 has installed it. Its writable layer then has no default limit. */
  readonly hasLayerLimit?: true;
  /** See `HealthReport.openPorts`. */
  openPorts?: readonly number[];
  /** See `LocalReplica.usesUdp`. */
  usesUdp?: boolean;
  /** The ports on which it may have connections that do not pass the proxy. See `findShortcut`. */
  shortcutPorts?: readonly number[];
  suspicion?: Suspicion;
  /** Set on a surge replica that has stood in for a replica which did not respond. */
  isCopy?: true;
  /** Set while it is healthy but the proxy may not have it yet. Other machines must not hear of it before. */
  unrouted?: { readonly reason?: string; readonly wasFallback?: boolean };
}

/** What the next fleetd needs in order to leave the traffic as it is. A reboot deletes it. */
export interface AgentState {
  /** Random, so it changes whenever this state is lost. */
  readonly bootId: string;
  /** The last run that this machine has started of each job. `startedMs` is by its own clock, like its journal. */
  readonly runs: Record<UnitName, { readonly number: number; readonly createdMs: number; readonly startedMs: number }>;
  readonly replicas: Record<UnitName, Installed>;
  /** Projects by the subnets of their bridges. */
  readonly subnets: Record<string, string>;
  /** Whether the machine has run its last known state since it booted, because etcd could not be reached. */
  hasRunDetached?: boolean;
  table?: Table;
  peerPort?: number;
}

/** The machine, as far as replicas need it besides its unit manager and its proxy. */
export interface ReplicaHost {
  readonly state: AgentState;
  saveState(): Promise<void>;
  /** Returns where a replica is to listen. No other replica gets the same. */
  allocate(unit: UnitName, runtime: Runtime): Promise<Address>;
  /** Replaces the files and variables of a stopped replica. In its container, `ownNames` lead to its own address, and the first one is the default host name. */
  install(unit: UnitName, address: Address, files: FileEntries, ownNames?: readonly string[]): Promise<void>;
  /** Replaces the variables with which rkt restarts an installed replica of a Compose service. */
  setPolicy(unit: UnitName, text: string): Promise<void>;
  /** Sets the credentials with which a replica's image is pulled. */
  setRegistryAuth(unit: UnitName, auth: Uint8Array | undefined): Promise<void>;
  remove(unit: UnitName): Promise<void>;
  /** Returns the time since the boot, which also advances while the machine is suspended. */
  uptimeMs(): number;
  /** Sets the uptimes at which the fence of a replica stops and kills it. Without any it cannot start. */
  setDeadline(
    unit: UnitName,
    deadline: { readonly stopMs: number; readonly killMs: number } | undefined,
  ): Promise<void>;
  /** Returns the directories of the unnamed volumes of a replica that has started, without scratch space. */
  readUnnamedVolumes(unit: UnitName): Promise<string[]>;
  /** Returns the TCP ports that are open to other hosts in the network of a process. No connection is made, since a database may block a client that only connects. */
  readOpenPorts(pid: number, options?: { readonly hasLoopback: boolean }): Promise<ReadonlySet<number>>;
  /** Returns the number of sockets in the network of a process. It is much cheaper than reading the ports. */
  countSockets(pid: number): number;
  /** Reports whether a container waits for datagrams. */
  hasUdpListener(pid: number): Promise<boolean>;
  /** Returns the number of connections that others have to some ports in the network namespace of a process. */
  countConnections(pid: number, ports: readonly number[]): Promise<number>;
  /** Returns the memory of a unit with this main process, or undefined if it cannot be measured. */
  readFootprint(unit: UnitName, pid: number): Footprint | undefined;
  /** Returns the memory of the whole machine. */
  readMemory(): Memory;
  /** Checks a port, or a path on it. Returns the problem, if any. Never rejects. */
  probe(
    address: string,
    port: number,
    path: string | undefined,
    timeoutMs: number,
    hostHeader?: string,
  ): Promise<string | undefined>;
}
