/** State of a cluster, as the program that serves the page reads it. */
export interface ClusterState {
  readonly name: string;
  readonly machines: readonly MachineState[];
  readonly units: readonly UnitState[];
  /** A quorum of the etcd members answers and has a leader. */
  readonly hasQuorum: boolean;
  /** Names of the machines on each side of a network partition. Empty while all machines reach each other. */
  readonly sides: Sides;
  /** Names of the machines that hold the reboot lock; undefined when etcd does not answer. */
  readonly lockHolders: readonly string[] | undefined;
}

export type Sides = readonly (readonly string[])[];

export interface MachineState {
  readonly name: string;
  /** `lost`: it vanished without leaving the cluster. Whether it runs is unknown. */
  readonly state: "running" | "paused" | "stopped" | "lost";
  /** Time at which it was lost, in milliseconds since 1970. */
  readonly sinceMs?: number | undefined;
  /** Role of its etcd member, such as `leader`, or why the member does not answer. Undefined when it has none. */
  readonly etcd?: string | undefined;
  /** Whether it has no etcd member. Default: it runs, and has no `etcd` while another machine has. */
  readonly isWorker?: boolean | undefined;
  /** Set if it gets no further units; with `drain` its units leave. */
  readonly cordon?: "cordon" | "drain" | undefined;
  /** Why it is not a complete part of the cluster. */
  readonly problem?: string | undefined;
  /** Details to show, such as its metadata and the version of its OS. */
  readonly facts: readonly string[];
  /** Names of its logs that can be read. */
  readonly logs: readonly string[];
}

/** A unit on a machine, or on none. */
export interface UnitState {
  readonly unit: string;
  /** `launched`, `loaded` or `inactive`. */
  readonly desired: string;
  readonly machine?: string | undefined;
  /** systemd's states of the unit on that machine. Undefined until its unit manager has reported them. */
  readonly active?: string | undefined;
  readonly sub?: string | undefined;
  /** `starting`, `healthy`, `unhealthy` or `draining`. Undefined without health checks. */
  readonly health?: string | undefined;
  /** The cluster does not hear from the machine, on which the unit ran and may still run, besides a copy on another machine. */
  readonly mayRun?: boolean | undefined;
  /** Why the machine refuses to load or start the unit. */
  readonly problem?: string | undefined;
}

/** Actions of the page's buttons on a machine. `restore` undoes the other two. */
export type Action = "kill" | "cut-off" | "restore";

/** Actions of the page's buttons on a unit. */
export type UnitAction = "start" | "stop" | "restart" | "move";
