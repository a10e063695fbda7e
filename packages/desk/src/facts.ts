import type { Door, KeyId, Role } from "@keelson/trust";

/** A machine at a glance. */
export interface Status {
  readonly role: Role | undefined;
  readonly nowMs: number;
  /** Whether a time server has set the clock. */
  readonly isSynchronized: boolean;
  readonly uptimeMs: number;
  readonly bootId: string;
  /** Changes with each start of fleetd. */
  readonly startId: string;
  /** Version of the OS. */
  readonly version: string;
  /** Load average of the last minute. */
  readonly load: number;
  readonly memory: { readonly usedBytes: number; readonly totalBytes: number };
  readonly certificateUntilMs: number | undefined;
  /** State of its etcd member; undefined on a worker. */
  readonly etcd: "leader" | "follower" | "learner" | "no leader" | "down" | undefined;
  /** Whether it serves clients without TLS, as a phase of the way to a closed cluster. */
  readonly door: Door["phase"];
  /** Number of fleet's units on it. */
  readonly units: number;
  /** Set if it gets no further units; with `drain` its units leave. */
  readonly cordon?: "cordon" | "drain" | undefined;
  /** Why fleetd serves only its API, such as an error in its settings. It is the `problem`, too. */
  readonly standby?: string | undefined;
  /** Why it is not a complete part of the cluster. */
  readonly problem: string | undefined;
}

export interface Service {
  readonly name: string;
  readonly active: string;
  readonly sub: string;
  /** Time since it has this state. */
  readonly ageMs: number;
  readonly memoryBytes: number | undefined;
  readonly restarts: number;
}

/** A process, without its arguments, which may have passwords. */
export interface Process {
  readonly pid: number;
  readonly program: string;
  readonly unit: string;
  /** Share of one CPU during the last half second. */
  readonly cpu: number;
  readonly memoryBytes: number;
}

/** A file system on a disk. */
export interface Disk {
  readonly mount: string;
  readonly device: string;
  readonly type: string;
  readonly usedBytes: number;
  readonly totalBytes: number;
  /** Number of errors that ext4 has recorded. */
  readonly errors: number;
}

export interface Network {
  readonly addresses: readonly { readonly device: string; readonly address: string }[];
  readonly routes: readonly { readonly device: string; readonly to: string; readonly via: string | undefined }[];
  readonly listeners: readonly {
    readonly protocol: "tcp" | "udp";
    readonly host: string;
    readonly port: number;
    readonly program: string;
  }[];
}

/** Chooses lines of the journal. */
export interface LogQuery {
  /** A unit, or `kernel`. Default: all. */
  readonly unit?: string | undefined;
  /** Maximum number of earlier lines. */
  readonly lines: number;
  /** Maximum age of the lines. */
  readonly ageMs?: number | undefined;
  /** A regular expression that messages must match. */
  readonly grep?: string | undefined;
  readonly follow: boolean;
}

export interface LogLine {
  readonly atMs: number;
  readonly program: string;
  readonly text: string;
}

/** What a machine of an open cluster answers when it is adopted. */
export interface Adoption {
  readonly name: string;
  readonly key: KeyId;
  /** Whether it has a member of the cluster's etcd. */
  readonly hasMember: boolean;
  /** Names of all members. */
  readonly members: readonly string[];
  /** The token that the machine has made for itself, without its secret. */
  readonly token: { readonly id: string; readonly hash: string };
}
