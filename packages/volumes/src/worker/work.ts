import type { EtcdClientOptions } from "@keelson/etcd-client";
import type { MachineId } from "@keelson/types";
import type { Assignment, Location, Progress, TaskResult, Tasks } from "../core/index.ts";
import type { BackedUpImages } from "../port.ts";

/** What fleetd writes to the standard input of the process that carries out a task as root. */
export interface WorkOrder {
  readonly assignment: Assignment;
  /** Has this server's repositories, one directory for each. */
  readonly repositoryDirectory: string;
  /** For files that later tasks of the operation need. It is on the disk, and is deleted when the operation is over. */
  readonly operationDirectory: string;
  /** For sockets and secrets. It is in memory, only root can read it, and it is deleted with the task. */
  readonly runtimeDirectory: string;
  /** The other machines that the task names. `url` ends with `/fleet/v1/volume-data/<assignment>`. */
  readonly peers: Readonly<Record<MachineId, { readonly name: string; readonly url: string }>>;
  /** The file with this machine's certificate and key, and the file with the cluster's CAs. */
  readonly tls?: { readonly identityFile: string; readonly caFile: string };
  /** How fleetd reaches etcd. Only for `save-state`. */
  readonly etcd?: Pick<EtcdClientOptions, "tls" | "credentials"> & { readonly endpoints: readonly string[] };
  /** Only for `save-state`. */
  readonly images?: BackedUpImages;
  /** Only on servers, and only as far as the task needs them. */
  readonly secrets: {
    readonly backupKey?: string;
    readonly clusterKeys?: string;
    readonly locations?: Readonly<Record<string, Location>>;
  };
}

export interface Work extends WorkOrder {
  readonly signal: AbortSignal;
  /** May be called often. */
  readonly report: (progress: Progress) => void;
}

export type TaskHandlers<Type extends keyof Tasks> = {
  readonly [One in Type]: (task: Tasks[One], work: Work) => Promise<TaskResult>;
};
