// The bodies of responses.
import type { Failure, HistoryEntry, ServiceRecord } from "../core/schemas.ts";

export interface ReplicaEntity {
  readonly unit: string;
  /** 0 for the surge replica. */
  readonly index: number;
  readonly revision: number;
  /** Name of its machine. */
  readonly machine?: string;
  readonly condition: "ready" | "unknown" | "down" | "unschedulable";
  /** Why it is not ready. */
  readonly reason?: string;
}

export interface ServiceEntity extends Pick<ServiceRecord, "name" | "address" | "generation" | "requested" | "phase"> {
  /** The revision that the replicas are to have. */
  readonly revision: number;
  readonly goodRevision?: number;
  readonly image?: string;
  readonly wanted: number;
  /** Without the surge replica. */
  readonly ready: number;
  readonly replicas: readonly ReplicaEntity[];
  /** Removed replicas that have not stopped yet. */
  readonly stopping: readonly string[];
  /** The service whose deploy must end first. */
  readonly waitsFor?: string;
  readonly failure?: Failure & { readonly machine?: string };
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
  /** The error of the last order, and the time of the next one. */
  readonly error?: string;
  readonly retryMs?: number;
}

export interface IngressEntity {
  readonly machines: readonly {
    readonly name: string;
    readonly address?: string;
    readonly port?: number;
    readonly problem?: string;
  }[];
  readonly trusted: readonly string[];
  readonly acme?: string;
  readonly certificates: readonly CertificateEntity[];
}
