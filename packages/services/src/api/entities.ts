// The bodies of responses.

import type { Traffic } from "@keelson/proxy";
import type { Failure, HistoryEntry, Run, ServiceRecord } from "../core/schemas.ts";

export interface ReplicaEntity {
  readonly unit: string;
  /** 0 for the surge replica. */
  readonly index: number;
  readonly revision: number;
  /** Name of its machine. */
  readonly machine?: string;
  readonly condition: "ready" | "unknown" | "down" | "unschedulable";
  /** Set if its process has exited with 0, and `RemainAfterExit=` keeps it ready. */
  readonly isCompleted?: true;
  /** Why it is not ready. */
  readonly reason?: string;
}

export interface RunEntity extends Omit<Run, "claim"> {
  readonly machineId?: string;
  /** Name of its machine. */
  readonly machine?: string;
}

export interface JobEntity {
  /** Such as `0 3 * * * UTC`. */
  readonly schedule?: string;
  /** Undefined while the job is scaled to 0. */
  readonly nextMs?: number;
  /** The oldest first. */
  readonly runs: readonly RunEntity[];
}

export const TRAFFIC_STEP_MS = 5_000;

/** What the proxy of one machine has counted, in intervals of `stepMs`. Intervals and services without traffic are left out. */
export interface TrafficEntity {
  readonly stepMs: number;
  readonly samples: readonly { readonly atMs: number; readonly services: Readonly<Record<string, Traffic>> }[];
}

export interface ServiceEntity extends Pick<ServiceRecord, "name" | "address" | "generation" | "requested" | "phase"> {
  readonly project: string;
  readonly isGlobal: boolean;
  /** Set for a job, of which no replica is wanted or ready. */
  readonly job?: JobEntity;
  /** The revision that the replicas are to have. */
  readonly revision: number;
  readonly goodRevision?: number;
  readonly image?: string;
  /** The CPU architectures in the cluster. Missing unless every machine has reported its own. */
  readonly architectures?: readonly string[];
  readonly wanted: number;
  /** Without the surge replica. */
  readonly ready: number;
  readonly replicas: readonly ReplicaEntity[];
  /** Removed replicas that have not stopped yet. */
  readonly stopping: readonly string[];
  /** The service whose deploy must end first. */
  readonly waitsFor?: string;
  readonly failure?: Failure & { readonly machine?: string };
  /** The volumes on which its replicas have run, with the names of their machines. Missing in 0.4.0. */
  readonly volumes?: readonly { readonly name: string; readonly path: string; readonly machine: string }[];
  /** Where it can be reached. */
  readonly endpoints: readonly string[];
  readonly certificates: readonly CertificateEntity[];
  readonly warnings: readonly string[];
  readonly history: readonly Omit<HistoryEntry, "hash" | "contents">[];
}

/** What a request has started for one service. */
export interface ChangeEntity {
  readonly name: string;
  readonly kind: "unchanged" | "underway" | "settings" | "revision";
  readonly generation: number;
  readonly revision: number;
  readonly cause: string;
  readonly notes: readonly string[];
}

export interface ChangesEntity {
  readonly changes: readonly ChangeEntity[];
  /** The orphans that a deploy destroys at its start. A fleetd of 0.4.0 leaves this out, and checks no volumes. */
  readonly displaced?: readonly string[];
  readonly warnings: readonly string[];
}

export interface SecretsEntity {
  readonly secrets: readonly {
    readonly name: string;
    readonly updatedMs: number;
    readonly services: readonly string[];
    readonly problem?: string;
  }[];
  readonly warnings: readonly string[];
}

export interface CertificateEntity {
  readonly host: string;
  /** Undefined if there is none yet. */
  readonly untilMs?: number;
  readonly fromMs?: number;
  /** Whether a new certificate has been requested or is being ordered. */
  readonly isOrdering?: boolean;
  /** The error of the last order, and the time of the next one. */
  readonly error?: string;
  readonly retryMs?: number;
}

export interface NetworkEntity {
  /** Undefined in a new cluster, whose first deploy chooses it. */
  readonly range?: string;
  readonly blocksMetadata: boolean;
  readonly blocksRouting: boolean;
  readonly warnings: readonly string[];
}

export interface IngressEntity {
  readonly machines: readonly {
    readonly name: string;
    readonly address?: string;
    readonly port?: number;
    readonly problem?: string;
  }[];
  readonly trusted: readonly string[];
  /** Release 0.4.0 does not send it. */
  readonly proxyProtocol?: readonly string[];
  readonly acme?: string;
  readonly acmeProfile?: string;
  readonly certificates: readonly CertificateEntity[];
}
