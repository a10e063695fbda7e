import type { ApiRequest } from "@keelson/fleet";
import type { Logger, MachineId } from "@keelson/types";
import type { Assignment, Inventory, Location, Progress, Room, TaskResult } from "./core/index.ts";

/** The disks of one machine, as the agent uses them. */
export interface VolumeHost {
  /** Whether the machine can exchange data with others, which needs mTLS. */
  readonly canTransfer: boolean;
  /**
   * Carries out a task. When the promise settles, also after an abort, nothing of the task runs any more, and nothing is frozen.
   * The message of an error is shown to users.
   */
  run(assignment: Assignment, signal: AbortSignal, onProgress: (progress: Progress) => void): Promise<TaskResult>;
  /** Measures `paths`, and the other volumes in Keelson's own directories except for scratch space. */
  scan(paths: readonly string[], signal: AbortSignal): Promise<Inventory>;
  /** Reports whether a restored log volume still asks its service for a replay. */
  hasReplayRequest(path: string, signal: AbortSignal): Promise<boolean>;
  /** Measures only the free space, which is quick. */
  measure(): Promise<Room>;
  /** Deletes the incoming directories and temporary files of operations that are over. It asks right before each deletion, and is cheap if there are none. */
  clean(isNeeded: (operation: string) => boolean, signal: AbortSignal): Promise<void>;
  /** Answers a request for `/fleet/v1/volume-data/<path>`. @throws ApiError */
  serve(request: ApiRequest, path: string): Promise<void>;
}

/** The images that were pushed into the cluster: a text that describes them, and the paths of their blobs. */
export interface BackedUpImages {
  readonly index: string;
  readonly files: readonly string[];
}

/** What a {@link VolumeHost} needs to know about the cluster. */
export interface VolumeCluster {
  readonly machineId: MachineId;
  readonly logger: Logger;
  /** Returns a current assignment of any machine. It is that machine's only permission to read or write data here. `signal` aborts when it ends. */
  findAssignment(id: string): Promise<(Assignment & { readonly signal: AbortSignal }) | undefined>;
  /** Returns the name of an online machine, and the address of its fleetd. */
  findMachine(id: MachineId): { readonly name: string; readonly apiUrl?: string } | undefined;
  /** Returns 64 hexadecimal digits. This and the next two methods work only on servers. */
  readBackupKey(): Promise<string>;
  readLocation(id: string): Promise<Location>;
  /** Returns the keys of secrets, in the format of `fleetctl secret export-key`. */
  readClusterKeys(): Promise<string>;
  /** Returns the pushed images of this server, if there are any. */
  readonly listImages?: () => Promise<BackedUpImages | undefined>;
}

/** Resolves when no task of an earlier fleetd runs any more. */
export type OpenVolumeHost = (cluster: VolumeCluster) => Promise<VolumeHost>;
