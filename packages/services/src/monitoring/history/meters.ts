import { statSync } from "node:fs";
import { readKernelFile } from "@keelson/host/proc";
import type { ServiceRecord } from "@keelson/service-records/schemas";
import { parseReplicaUnit } from "@keelson/service-records/schemas";
import type { Clock, UnitName } from "@keelson/types";
import type { UnitStatus } from "@keelson/unit";
import type { Installed } from "../../agent/host.ts";
import type { ReplicaStats, Row, StatsEntity } from "../../api/history-entities.ts";
import {
  compareUsage,
  findGroup,
  type GroupUsage,
  parseMachineMemory,
  parseNetwork,
  readActivity,
  readUsage,
} from "./core/control-group.ts";
import { mergeRows } from "./core/steps.ts";

export interface MeteredReplica extends Pick<Installed, "hash" | "revision"> {
  readonly runtime: Pick<Installed["runtime"], "project" | "network" | "isJob">;
  readonly readiness: Pick<Installed["readiness"], "invocationId" | "lastExit">;
}

export interface MetersOptions {
  /** The replicas on this machine. The agent changes them in place. */
  readonly replicas: Readonly<Record<UnitName, MeteredReplica>>;
  readonly findService: (name: string) => Pick<ServiceRecord, "history" | "isOneOff"> | undefined;
  readonly clock: Pick<Clock, "wallMs" | "monotonicMs">;
  /** The directory that contains /proc and /sys. Default: the root. */
  readonly root?: string;
}

interface Meter {
  /** Of the replica's unit file. */
  readonly hash: string;
  readonly names: Pick<Row, "project" | "service">;
  invocationId?: string;
  pid?: number;
  /** The directory of its control group. */
  group?: string;
  last?: GroupUsage;
}

/** Measures the replicas of this machine by their control groups, and notices their deploys and restarts. */
export class Meters {
  readonly #options: Required<MetersOptions>;
  readonly #meters = new Map<UnitName, Meter>();
  #marks: Row[] = [];

  constructor({ root = "", ...options }: MetersOptions) {
    this.#options = { ...options, root };
  }

  /** Handles a status of the unit manager. Several restarts can lie between two measurements, and the agent soon forgets their reasons. */
  noteStatus({ name, mainPid }: Pick<UnitStatus, "name" | "mainPid">): void {
    const replica = this.#options.replicas[name];
    if (replica !== undefined) this.#follow(name, replica).pid = mainPid;
  }

  /** Returns the deploys and restarts since the last call. */
  takeMarks(): Row[] {
    return this.#marks.splice(0);
  }

  /** Returns what each replica has used since the last call. One-off commands are left out, since each has a name that nobody looks up later. */
  takeUsage(): Row[] {
    const { replicas, findService } = this.#options;
    for (const unit of this.#meters.keys()) if (replicas[unit] === undefined) this.#meters.delete(unit);
    return Object.entries(replicas).flatMap(([unit, replica]) => {
      const meter = this.#follow(unit, replica);
      if (findService(meter.names.service)?.isOneOff === true) return [];
      const [before, now] = [meter.last, this.#readUsage(unit, meter)];
      meter.last = now ?? before;
      return { ...meter.names, ...(now && compareUsage(before, now)) };
    });
  }

  /** Returns the counters of the running replicas, of one project or of all. */
  readStats(project: string | undefined): StatsEntity {
    const { replicas, clock, root } = this.#options;
    const wanted = Object.entries(replicas).filter(
      ([, { runtime }]) => runtime.project === (project ?? runtime.project),
    );
    return {
      monotonicMs: clock.monotonicMs(),
      machineMemoryBytes: parseMachineMemory(readKernelFile(`${root}/proc/meminfo`)),
      replicas: wanted.flatMap(([unit, replica]) => this.#readStats(unit, replica) ?? []),
    };
  }

  #readStats(unit: UnitName, replica: MeteredReplica): ReplicaStats | undefined {
    const meter = this.#follow(unit, replica);
    if (meter.pid === undefined) return undefined;
    const usage = this.#readUsage(unit, meter);
    if (usage === undefined) return { unit };
    const { cacheBytes: _cache, peakBytes: _peak, ...shown } = usage;
    // In the network of the host, the counters would be those of the whole machine.
    const devices = replica.runtime.network === "host" ? "" : this.#readProcessFile(meter, "net/dev");
    const activity = readActivity((name) => readKernelFile(`${meter.group}/${name}`));
    return { unit, ...shown, ...activity, ...parseNetwork(devices) };
  }

  /** Returns undefined if the replica does not run, or has no control group of its own, as under the embedded unit manager. */
  #readUsage(unit: UnitName, meter: Meter): GroupUsage | undefined {
    if (meter.pid === undefined) return undefined;
    if (meter.group === undefined) {
      const path = findGroup(this.#readProcessFile(meter, "cgroup"), unit);
      if (path === undefined) return undefined;
      meter.group = `${this.#options.root}/sys/fs/cgroup${path}`;
    }
    // systemd usually makes a new group for each start, and the kernel never gives it the inode of an earlier one.
    const groupId = statSync(meter.group, { throwIfNoEntry: false })?.ino;
    if (groupId === undefined) return undefined;
    return { groupId, ...readUsage((name) => readKernelFile(`${meter.group}/${name}`)) };
  }

  #readProcessFile({ pid }: Meter, name: string): string {
    return readKernelFile(`${this.#options.root}/proc/${pid}/${name}`);
  }

  /** Returns the meter of a replica, after it has caught up with the agent's state. */
  #follow(unit: UnitName, { hash, revision, runtime, readiness }: MeteredReplica): Meter {
    const { findService, clock } = this.#options;
    let meter = this.#meters.get(unit);
    if (meter?.hash !== hash) {
      meter = { hash, names: { project: runtime.project, service: parseReplicaUnit(unit)?.service ?? unit } };
      this.#meters.set(unit, meter);
      const record = findService(meter.names.service);
      const entry = record?.isOneOff ? undefined : record?.history.find((one) => one.revision === revision);
      if (entry !== undefined)
        this.#mark({ ...meter.names, deploy: { revision: entry.revision, atMs: entry.createdMs } });
    }
    const { invocationId = meter.invocationId, lastExit } = readiness;
    if (meter.invocationId !== undefined && invocationId !== meter.invocationId && runtime.isJob !== true)
      this.#mark({ ...meter.names, restarts: { count: 1, atMs: clock.wallMs(), unit, reason: lastExit } });
    meter.invocationId = invocationId;
    return meter;
  }

  #mark(row: Row): void {
    this.#marks = mergeRows([...this.#marks, row]);
  }
}
