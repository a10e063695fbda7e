import { rm } from "node:fs/promises";
import { join } from "node:path";
import { ApiError, type ApiRequest } from "@keelson/fleet";
import { abortable } from "@keelson/host/abortable";
import { listOptional } from "@keelson/host/optional";
import { formatErrorChain } from "@keelson/types";
import { listPeers, mayAccess } from "../core/access.ts";
import type { Assignment, Inventory, Progress, Room, TaskResult } from "../core/index.ts";
import { checkId } from "../core/paths.ts";
import type { VolumeCluster, VolumeHost } from "../port.ts";
import { collectSecrets } from "../restic/secrets.ts";
import { serveTransfer } from "../transfer/serve.ts";
import { stopUnits, UNIT_PREFIX } from "../worker/units.ts";
import type { WorkOrder } from "../worker/work.ts";
import { hasReplayRequest, measureDisks, removeOperationFiles, scanVolumes } from "./disks.ts";
import { OperationRunner } from "./runner.ts";

export interface VolumeHostOptions {
  /** Gets the directories `backups` and `operations`. */
  readonly stateDirectory: string;
  /** A directory in memory that belongs to the host alone. */
  readonly runtimeDirectory: string;
  /** Starts a process that calls `runWorker`. */
  readonly workerCommand: readonly string[];
  /** Missing in a cluster without mTLS. */
  readonly tls?: WorkOrder["tls"];
  /** Returns how fleetd reaches etcd at the moment. */
  readonly locateEtcd?: () => WorkOrder["etcd"];
}

/** Opens the disks of this machine, which must run systemd. Resolves when no task of an earlier fleetd runs any more. */
export async function openVolumeHost(cluster: VolumeCluster, options: VolumeHostOptions): Promise<VolumeHost> {
  // Each running task has a directory there.
  if ((await listOptional(options.runtimeDirectory)).length > 0) {
    await stopUnits(UNIT_PREFIX);
    await rm(options.runtimeDirectory, { recursive: true, force: true });
  }
  return new SystemVolumeHost(cluster, options);
}

class SystemVolumeHost implements VolumeHost {
  readonly canTransfer: boolean;
  readonly #cluster: VolumeCluster;
  readonly #options: VolumeHostOptions;
  readonly #repositories: string;
  readonly #operations: string;
  readonly #runners = new Map<string, OperationRunner>();
  #cleaning: Promise<unknown> = Promise.resolve();

  constructor(cluster: VolumeCluster, options: VolumeHostOptions) {
    this.canTransfer = options.tls !== undefined;
    this.#cluster = cluster;
    this.#options = options;
    this.#repositories = join(options.stateDirectory, "backups");
    this.#operations = join(options.stateDirectory, "operations");
  }

  async run(
    assignment: Assignment,
    signal: AbortSignal,
    onProgress: (progress: Progress) => void,
  ): Promise<TaskResult> {
    // A copy may need the room that is freed when the previous one has been deleted.
    if (["backup", "export", "restore", "clone-copy"].includes(assignment.task.type))
      await abortable(() => this.#cleaning, signal);
    const order = {
      assignment,
      ...this.#findDirectories(assignment),
      peers: this.#findPeers(assignment),
      tls: this.#options.tls,
      etcd: assignment.task.type === "save-state" ? this.#options.locateEtcd?.() : undefined,
      images: assignment.task.type === "save-state" ? await this.#cluster.listImages?.() : undefined,
      secrets: await collectSecrets(assignment.task, this.#cluster),
    };
    return await this.#findRunner(assignment).run(order, signal, onProgress);
  }

  scan(paths: readonly string[], signal: AbortSignal): Promise<Inventory> {
    return scanVolumes(paths, this.#repositories, signal);
  }

  hasReplayRequest(path: string, signal: AbortSignal): Promise<boolean> {
    return hasReplayRequest(path, signal);
  }

  measure(): Promise<Room> {
    return measureDisks(this.#repositories);
  }

  clean(isNeeded: (operation: string) => boolean, signal: AbortSignal): Promise<void> {
    const cleaning = this.#clean(isNeeded, signal);
    this.#cleaning = Promise.allSettled([cleaning]);
    return cleaning;
  }

  async #clean(isNeeded: (operation: string) => boolean, signal: AbortSignal): Promise<void> {
    const failures: unknown[] = [];
    for (const operation of new Set([...this.#runners.keys(), ...(await listOptional(this.#operations))])) {
      signal.throwIfAborted();
      const runner = this.#runners.get(operation);
      if (isNeeded(operation) || runner?.isBusy) continue;
      this.#runners.delete(operation);
      await Promise.all([runner?.stopWorker(), removeOperationFiles(join(this.#operations, operation), signal)]).catch(
        (error: unknown) => failures.push(error),
      );
    }
    if (failures.length > 0) throw new Error(failures.map(formatErrorChain).join("; "));
  }

  async serve(request: ApiRequest, path: string): Promise<void> {
    const [id = "", protocol = "", ...rest] = path.split("/");
    const cluster = this.#cluster;
    const assignment = await cluster.findAssignment(id);
    // Not 404, which restic would take for a missing file.
    if (assignment === undefined || !mayAccess(assignment, protocol, request.callerMachineId, cluster.machineId))
      throw new ApiError(403, "no current volume operation allows this request; it may have ended");
    const directories = this.#findDirectories(assignment);
    const data = { request, path: rest.join("/"), assignment, cluster, ...directories };
    if (protocol === "archive") return await (await import("../archive/serve.ts")).serveArchive(data);
    if (protocol === "session") return await (await import("../session/serve.ts")).relaySession(data);
    if (protocol === "restic") return await (await import("../restic/serve.ts")).serveRepository(data);
    await serveTransfer(data, (receipt, signal, onProgress) =>
      this.#findRunner(assignment).run(
        { assignment, ...directories, peers: {}, secrets: {}, receipt },
        signal,
        onProgress,
      ),
    );
  }

  #findRunner({ operation }: Assignment): OperationRunner {
    return this.#runners.getOrInsertComputed(operation, () => new OperationRunner(this.#options.workerCommand));
  }

  #findDirectories({ id, operation }: Assignment) {
    return {
      repositoryDirectory: this.#repositories,
      operationDirectory: join(this.#operations, checkId(operation)),
      runtimeDirectory: join(this.#options.runtimeDirectory, checkId(id)),
    };
  }

  #findPeers({ id, task }: Assignment): WorkOrder["peers"] {
    const others = listPeers(task).filter((peer) => peer !== this.#cluster.machineId);
    return Object.fromEntries(
      others.map((peer) => {
        const machine = this.#cluster.findMachine(peer);
        if (machine === undefined) throw new Error(`the machine ${peer} is offline`);
        const { name, apiUrl } = machine;
        if (!this.canTransfer || !apiUrl?.startsWith("https:"))
          throw new Error(`exchanging data with ${name} needs mTLS on both machines`);
        return [peer, { name, url: new URL(`/fleet/v1/volume-data/${id}`, apiUrl).href }];
      }),
    );
  }
}
