import { type ServicesContext, Trigger, VOLUMES_STATE } from "@keelson/fleet/internal";
import { reconcileLoop } from "@keelson/service-records";
import type { ServiceView } from "@keelson/service-records/core";
import { listOpen } from "@keelson/service-records/core";
import type { MachineReport } from "@keelson/service-records/schemas";
import { formatErrorChain, sleep, type UnitName } from "@keelson/types";
import { parseOptions } from "@keelson/unit";
import type { VolumeCluster, VolumeHost } from "@keelson/volumes";
import {
  INVENTORY_MAX,
  type Inventory,
  MESSAGE_LENGTH_MAX,
  type Progress,
  type Room,
  type TaskReport,
  type TaskResult,
} from "@keelson/volumes/core";
import { hasUnreadable } from "../backups/controller.ts";
import { type AgentAssignment, listAssignments } from "../backups/core/assignments.ts";
import { HOUR_MS, MINUTE_MS } from "../backups/core/policy.ts";
import { listArrivals, listLocks, listPauses } from "../backups/core/queue.ts";
import { isCreated, listVolumesOn, touches } from "../backups/core/usage.ts";
import { overlap } from "../data/core/volumes.ts";
import { hasEnded } from "./fence.ts";
import { ReplayWatch } from "./replays.ts";
import type { Replicas } from "./replicas.ts";
import { installSavedUnits } from "./saved-units.ts";

export interface VolumeAgentOptions extends ServicesContext {
  readonly view: ServiceView;
  readonly replicas: Pick<Replicas, "prefetch" | "installCopy">;
  /** See `LastStateWriter.flush`. */
  readonly saveLastState?: () => Promise<void>;
}

const STOP_POLL_MS = 25;
/** Each report is a write to etcd that every machine receives. */
const PROGRESS_MS = 1_000;
/** Measuring the volumes may take this share of the time. It is repeated after 5 to 60 minutes. */
const SCAN_SHARE = 0.001;
/** Measuring only the free space is cheap. */
const MEASURE_MS = MINUTE_MS;

/** An assignment of any machine, for as long as it is current. */
interface Current {
  readonly assignment: AgentAssignment;
  readonly stop: AbortController;
  /** See `listLocks`. */
  readonly locks: readonly string[];
  /** Set once this machine has begun it. */
  report?: TaskReport;
}

/** Carries out this machine's tasks, reports their results and its volumes, and keeps units away from data that is being replaced. */
export class VolumeAgent {
  readonly #options: VolumeAgentOptions;
  readonly #instance: string;
  readonly #current = new Map<string, Current>();
  /** Includes tasks that were aborted and have not ended yet. */
  readonly #running = new Map<Current, Promise<void>>();
  readonly #scanDue = new Trigger();
  readonly #cleanDue = new Trigger();
  readonly #replaysDue = new Trigger();
  readonly #replays: ReplayWatch;
  #pauses = { revision: -1, paths: [] as string[], units: [] as UnitName[] };
  #inventory: Inventory | undefined;
  #room: Room | undefined;
  /** The operations that may have temporary copies here. They would make the disk look fuller than it is. */
  readonly #copying = new Set<string>();
  /** Counts the tasks that have taken a volume away, which outdates a scan that is under way. */
  #removals = 0;

  constructor(options: VolumeAgentOptions) {
    this.#options = options;
    this.#replays = new ReplayWatch(options.view, options.machineId);
    this.#instance = String(options.random.u64());
  }

  /** Reports whether a unit must not run on this machine at the moment. It depends only on the records, so it holds across crashes. */
  isPaused(name: UnitName): boolean {
    const { paths, units } = this.#readPauses();
    return units.includes(name) || touches(name, this.#options.view.fleet.unit(name)?.options ?? [], paths);
  }

  readonly findAssignment: VolumeCluster["findAssignment"] = async (id) => {
    const { registry } = this.#options;
    this.#follow();
    // The caller may have seen the new phase first.
    if (!this.#current.has(id)) await registry.sync().then(() => this.#follow());
    const found = this.#current.get(id);
    const task = found?.assignment.task;
    return found && task && task.type !== "pull" ? { ...found.assignment, task, signal: found.stop.signal } : undefined;
  };

  async run(host: VolumeHost, signal: AbortSignal): Promise<void> {
    const { view, machineId, agent } = this.#options;
    const seen = new Map<string, string>();
    const hasChanged = (topic: string, value: unknown) =>
      seen.get(topic) !== seen.set(topic, JSON.stringify(value)).get(topic);
    const following = reconcileLoop(this.#options, "assignment of tasks on volumes", signal, async () => {
      const { paths, units } = this.#readPauses();
      if (hasChanged("pauses", [paths, units, listArrivals(view, machineId)])) agent.refresh();
      this.#follow();
      // The controller must not act on a result of the previous fleetd while this one runs the task again.
      if (view.get("volumes", machineId)?.instance === this.#instance)
        for (const one of this.#current.values())
          if (one.assignment.machineId === machineId && one.report === undefined)
            this.#running.set(one, this.#carryOut(host, one));
      if (hasChanged("tasks", [...this.#current.keys()])) this.#publish(host);
      if (
        hasChanged(
          "operations",
          listOpen(view).map(({ id }) => id),
        )
      )
        this.#cleanDue.raise();
      const here = listVolumesOn(view, machineId);
      if (
        hasChanged(
          "volumes",
          here.map((one) => [one.path, one.incoming, one.backups.length > 0, isCreated(view, one)]),
        )
      )
        this.#scanDue.raise();
      if (hasChanged("replays", this.#replays.listRestored())) this.#replaysDue.raise();
      return HOUR_MS;
    });
    await Promise.all([
      following,
      this.#repeat("measuring of the volumes", this.#scanDue, signal, () => this.#scan(host, signal)),
      this.#repeat("deletion of temporary copies", this.#cleanDue, signal, () => this.#clean(host, signal)),
      this.#repeat("check of the restored logs", this.#replaysDue, signal, async () => {
        const restMs = await this.#replays.look(host, signal);
        this.#publish(host);
        return restMs;
      }),
    ]);
    for (const { stop } of this.#current.values()) stop.abort();
    await Promise.all(this.#running.values());
  }

  #readPauses() {
    const {
      registry: { revision },
      view,
      machineId,
    } = this.#options;
    if (this.#pauses.revision !== revision) this.#pauses = { revision, ...listPauses(view, machineId) };
    return this.#pauses;
  }

  /** Notes the new assignments, and aborts the ones that are over. */
  #follow(): void {
    const { view } = this.#options;
    const over = new Map(this.#current);
    for (const operation of listOpen(view))
      for (const assignment of listAssignments(view, operation)) {
        const locks = listLocks(operation);
        if (!over.delete(assignment.id))
          this.#current.set(assignment.id, { assignment, locks, stop: new AbortController() });
      }
    for (const [id, { stop }] of over) {
      this.#current.delete(id);
      stop.abort();
    }
  }

  /** Never rejects. */
  async #carryOut(host: VolumeHost, one: Current): Promise<void> {
    const { clock, logger } = this.#options;
    const { assignment, locks } = one;
    const signal = AbortSignal.any([one.stop.signal, this.#options.signal]);
    one.report = {};
    try {
      await Promise.all(
        [...this.#running].flatMap(([other, ended]) => (other.locks.some((id) => locks.includes(id)) ? [ended] : [])),
      );
      using _ = clock.every(PROGRESS_MS, () => this.#publish(host));
      one.report = { result: await this.#perform(host, assignment, signal, (progress) => (one.report = { progress })) };
    } catch (error) {
      // After a shutdown, the next fleetd repeats the task.
      if (!signal.aborted) one.report = { error: formatErrorChain(error).slice(0, MESSAGE_LENGTH_MAX) };
      if (!signal.aborted) logger.warn("task has failed", { id: assignment.id, error: one.report.error });
    }
    this.#running.delete(one);
    this.#publish(host);
    if (signal.aborted) this.#cleanDue.raise();
  }

  async #perform(
    host: VolumeHost,
    { task, ...rest }: AgentAssignment,
    signal: AbortSignal,
    onProgress: (progress: Progress) => void,
  ): Promise<TaskResult> {
    const { view, replicas, clock } = this.#options;
    if (task.type === "pull") {
      for (const { name, raw } of task.units.flatMap((unit) => view.fleet.unit(unit) ?? []))
        await replicas.prefetch({ name, content: raw }, signal);
      return {};
    }
    if (task.type === "trial" || task.type === "exec") {
      using stack = new DisposableStack();
      const users = await installSavedUnits(this.#options, rest, task, { stack, signal });
      return await host.run({ ...rest, task: { ...task, users } }, signal, onProgress);
    }
    const paths = "volumes" in task ? task.volumes.map(({ path }) => path) : [];
    const takesAway = task.type === "set-aside" || (task.type === "remove" && task.isWhole);
    const needsQuiet = takesAway || ["finish-send", "check-unused", "install"].includes(task.type);
    if (needsQuiet) await this.#options.saveLastState?.();
    if (needsQuiet) while (!signal.aborted && !(await this.#isQuiet(paths))) await sleep(clock, STOP_POLL_MS, signal);
    signal.throwIfAborted();
    if (
      ["restore", "clone-copy", "fetch", "export"].includes(task.type) ||
      (task.type === "backup" && task.log === undefined)
    )
      this.#copying.add(rest.operation);
    const result = await host.run({ ...rest, task }, signal, onProgress);
    // The controller decides from this whether more has to be deleted.
    if (task.type === "prune") this.#room = await host.measure();
    if (!takesAway) return result;
    this.#removals++;
    this.#scanDue.raise();
    if (this.#inventory !== undefined)
      this.#inventory = {
        ...this.#inventory,
        volumes: this.#inventory.volumes.filter(({ path }) => !paths.some((gone) => overlap(path, gone))),
      };
    return result;
  }

  /** Reports whether all units that use some paths have stopped, including units that have left the registry. */
  async #isQuiet(paths: readonly string[]): Promise<boolean> {
    const { agent, manager } = this.#options;
    if (!agent.isReady) return false;
    for (const { name, isAtRest } of agent.listUnits()) {
      if (!touches(name, parseOptions((await manager.content(name)) ?? ""), paths)) continue;
      if (!isAtRest || !hasEnded(await manager.status(name))) return false;
    }
    return true;
  }

  #isNeeded(id: string): boolean {
    const { view, machineId } = this.#options;
    return (
      hasUnreadable(view) ||
      listOpen(view).some((operation) => operation.id === id) ||
      this.#running.keys().some(({ assignment }) => assignment.operation === id) ||
      listVolumesOn(view, machineId).some(({ incoming }) => incoming?.operation === id)
    );
  }

  /** Deletes temporary copies, and then measures the free space. */
  async #clean(host: VolumeHost, signal: AbortSignal): Promise<number> {
    for (const id of this.#copying) if (!this.#isNeeded(id)) this.#copying.delete(id);
    await host.clean((id) => this.#isNeeded(id), signal);
    const room = await host.measure();
    // Each report is a write to etcd, so small changes wait.
    const isNear = (key: keyof Room) =>
      Math.abs((room[key] ?? 0) - (this.#room?.[key] ?? Infinity)) <= (room.repositoryReserveBytes ?? 0) / 10;
    if (this.#copying.size > 0 || (isNear("repositoryRoomBytes") && isNear("volumeRoomBytes"))) return MEASURE_MS;
    this.#room = room;
    this.#publish(host);
    return MEASURE_MS;
  }

  async #scan(host: VolumeHost, signal: AbortSignal): Promise<undefined> {
    const { view, machineId } = this.#options;
    const removals = this.#removals;
    const inventory = await host.scan(
      listVolumesOn(view, machineId).map(({ path }) => path),
      signal,
    );
    if (removals !== this.#removals) {
      this.#scanDue.raise();
      return undefined;
    }
    this.#inventory = { ...inventory, volumes: inventory.volumes.slice(0, INVENTORY_MAX) };
    this.#publish(host);
    return undefined;
  }

  /** Does a chore whenever `due` is raised, and from time to time. It may return how soon it wants to run again. */
  async #repeat(
    name: string,
    due: Trigger,
    signal: AbortSignal,
    chore: () => Promise<number | undefined>,
  ): Promise<void> {
    const { clock, logger, loops } = this.#options;
    const round = async () => {
      const startMs = clock.monotonicMs();
      // Both chores read whole directory trees, so one that has failed is not repeated any sooner.
      const restMs = await chore().catch((error: unknown) => {
        if (!signal.aborted) logger.warn(`${name} failed`, { error: formatErrorChain(error) });
        return undefined;
      });
      return restMs ?? Math.min(HOUR_MS, Math.max(5 * MINUTE_MS, (clock.monotonicMs() - startMs) / SCAN_SHARE));
    };
    await loops.run({ name, round, wakeOn: [due], hangMs: 24 * HOUR_MS }, signal);
  }

  #publish({ canTransfer }: VolumeHost): void {
    const tasks = Object.fromEntries(
      [...this.#current].flatMap(([id, { report }]) => (report === undefined ? [] : [[id, report]])),
    );
    const inventory = this.#inventory && { ...this.#inventory, ...this.#room };
    const report: MachineReport = {
      instance: this.#instance,
      canTransfer,
      inventory,
      tasks,
      replayed: this.#replays.replayed,
    };
    this.#options.agent.publishState(VOLUMES_STATE, JSON.stringify(report));
  }
}
