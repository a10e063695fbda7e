// Finds out whether the services of this machine have replayed the logs that restores have given them.
import type { ServiceView } from "@keelson/service-records/core";
import type { MachineId } from "@keelson/types";
import type { VolumeHost } from "@keelson/volumes";
import { HOUR_MS } from "../backups/core/policy.ts";
import { findRestoredLog } from "../backups/core/replay.ts";
import { listUsers, listVolumesOn } from "../backups/core/usage.ts";

const POLL_MS = 2_000;

interface RestoredLog {
  readonly operation: string;
  readonly path: string;
  /** Only a service that runs can replay its log. */
  readonly hasReplica: boolean;
}

export class ReplayWatch {
  readonly #view: ServiceView;
  readonly #machineId: MachineId;
  #replayed: string[] = [];

  constructor(view: ServiceView, machineId: MachineId) {
    this.#view = view;
    this.#machineId = machineId;
  }

  /** The operations whose logs no longer wait for a replay. */
  get replayed(): string[] {
    return this.#replayed;
  }

  listRestored(): RestoredLog[] {
    const view = this.#view;
    const logs = new Map<string, RestoredLog>();
    for (const volume of listVolumesOn(view, this.#machineId)) {
      const log = findRestoredLog(view, volume);
      if (log?.replaced === undefined || log.incoming !== undefined) continue;
      const hasReplica = listUsers(view, log).some((unit) => view.fleet.unit(unit) !== undefined);
      logs.set(log.id, { operation: log.replaced.operation, path: log.path, hasReplica });
    }
    return [...logs.values()];
  }

  /** Looks into the logs, and returns how soon it wants to look again. */
  async look(host: VolumeHost, signal: AbortSignal): Promise<number> {
    const restored = this.listRestored();
    const waiting: RestoredLog[] = [];
    for (const log of restored.filter(({ operation }) => !this.#replayed.includes(operation)))
      if (await host.hasReplayRequest(log.path, signal)) waiting.push(log);
    const operations = restored.map(({ operation }) => operation);
    this.#replayed = operations.filter((operation) => !waiting.some((log) => log.operation === operation));
    return waiting.some(({ hasReplica }) => hasReplica) ? POLL_MS : HOUR_MS;
  }
}
