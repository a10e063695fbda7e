import type { Write } from "@keelson/coordination";
import { type ServicesContext, unitFileWrites } from "@keelson/fleet/internal";
import type { Parts, Term } from "@keelson/service-records";
import { readRevision, reconcileLoop } from "@keelson/service-records";
import type { ServiceView } from "@keelson/service-records/core";
import { replicaOptions } from "@keelson/service-records/core";
import type { RevisionRecord, ServiceRecord } from "@keelson/service-records/schemas";
import { RUN, replicaUnit, SURGE } from "@keelson/service-records/schemas";
import { forEachParallel } from "@keelson/types";
import { isWaitingForVolumes } from "../backups/core/queue.ts";
import { findCopyEndMs } from "../core/copy.ts";
import { isOnlyPin, pinUnnamedVolumes } from "../data/core/pins.ts";
import { awaitMounts } from "../data/core/shared-storage.ts";
import { admit } from "../gate/gate.ts";
import { NextState } from "../gate/next-state.ts";
import { observeRun, type RunUnit } from "../jobs/core/observe.ts";
import { activeRun } from "../jobs/core/runs.ts";
import { dueMsOf } from "../jobs/core/schedule.ts";
import { stepJob } from "../jobs/core/step.ts";
import { findMachineZone } from "../jobs/machine-zones.ts";
import { Absences } from "../replicas/controller/absences.ts";
import { REBALANCE_MS, Rebalancer } from "../replicas/controller/rebalancer.ts";
import type { Action, Observation, Timers } from "../replicas/core/rollout/model.ts";
import { isSettled, readMinReadyMs } from "../replicas/core/rollout/model.ts";
import { observe } from "../replicas/core/rollout/observe.ts";
import { stepService } from "../replicas/core/rollout/step.ts";

/** Each takes up to four of a transaction's 128 writes. The next round does the rest. */
const ACTIONS_MAX = 30;
const COMMITS_MAX = 8;
/** Interval of the rounds while a timer matters. */
const BUSY_MS = 500;

/** Carries out the steps of `stepService` and `stepJob` during one term. */
export class Rollouts {
  readonly #context: ServicesContext;
  readonly #view: ServiceView;
  readonly #term: Term;
  readonly #rebalancer: Rebalancer;
  readonly #absences: Absences;
  /** By service: the times since which facts have held. */
  readonly #since = new Map<string, Map<string, number>>();
  /** The time until the next canary has been ready for long enough, as of the current round. */
  #proofMs = BUSY_MS;

  constructor(context: ServicesContext & Partial<Pick<Parts, "membership">>, view: ServiceView, term: Term) {
    this.#context = context;
    this.#view = view;
    this.#term = term;
    this.#absences = new Absences(view, context.clock, () => context.membership?.()?.present ?? []);
    this.#rebalancer = new Rebalancer(context, view);
  }

  run(): Promise<void> {
    return reconcileLoop(this.#context, "deploy step", this.#term.signal, async () => {
      const errors: unknown[] = [];
      this.#rebalancer.look();
      this.#proofMs = BUSY_MS;
      // One service must not hold up the others.
      await forEachParallel([...this.#view.all("service").keys()], COMMITS_MAX, (name) =>
        this.#step(name).catch((error: unknown) => void errors.push(error)),
      );
      if (errors.length > 0) throw errors[0];
      const ticks = [...this.#view.all("service").values()].flatMap((record) => dueMsOf(record) ?? []);
      return Math.max(
        0,
        Math.min(
          this.#since.size > 0 ? this.#proofMs : REBALANCE_MS,
          Math.min(...ticks) - this.#context.clock.wallMs(),
        ),
      );
    });
  }

  async #step(name: string): Promise<void> {
    const view = this.#view;
    const before = view.get("service", name);
    if (before === undefined) return;
    // The pin comes first, since the next step may move a replica that is not pinned yet.
    const pin = pinUnnamedVolumes(view, before);
    if (pin !== undefined) {
      await this.#term.commit([pin.condition, view.unchanged("service", name)], [pin.write]);
      return;
    }
    // The time for which it waits for its volumes does not count against a deploy.
    if (isWaitingForVolumes(view, name)) return void this.#since.delete(name);
    const seen = {
      ...observe(view, before, this.#rebalancer.dueOf(name)),
      areMachinesUnsettled: this.#absences.look(),
      copyEndMs: findCopyEndMs(view, this.#context.clock.wallMs()),
    };
    const unit = before.wanted.runtime.isJob && observeRun(view, name);
    const timers = this.#timers(seen, unit);
    const leftMs = Math.ceil(readMinReadyMs(before) - timers.readyMs);
    if (timers.readyMs > 0 && leftMs > 0) this.#proofMs = Math.min(this.#proofMs, leftMs);
    const { record, actions: all } = before.wanted.runtime.isJob
      ? stepJob(seen, unit, timers, this.#context.clock.wallMs(), findMachineZone)
      : stepService(seen, timers);
    if (record === before && all.length === 0) return;
    const next = new NextState(view, "controller");
    // Each step rewrites the record, so one whose request arrives late, or that saw an old view, is refused.
    if (record === undefined) next.remove(name);
    else next.put(record);
    if (record === undefined) next.add({ writes: this.#listLeftovers(before) });
    const { conditions, writes } = admit(next);
    // If the gate has amended the step, the next round decides again what the replicas need.
    const admitted = next.find(name);
    const actions = admitted === record ? all.slice(0, ACTIONS_MAX) : [];
    if (writes.length === 0) return;
    conditions.push(...actions.flatMap(({ unit }) => view.unchangedUnit(unit)));
    const number = actions.find((action) => action.do === "put")?.revision;
    const revision =
      number === undefined ? { options: [] } : await readRevision(this.#context.registry.store, view, name, number);
    writes.push(...actions.flatMap((action) => this.#writes(action, revision)));
    // Replicas share a unit file, and etcd refuses a key twice.
    const distinct = new Map(writes.map((write) => ["key" in write ? write.key : write.prefix, write]));
    if (!(await this.#term.commit(conditions, [...distinct.values()]))) return;
    this.#context.logger.info("deployment controller changed service", {
      service: name,
      phase: admitted?.phase ?? "destroyed",
      revision: admitted?.wanted.revision,
      actions: actions.map((action) => `${action.do} ${action.unit}`).join(", "),
      failure: admitted?.failure === before.failure ? undefined : admitted?.failure,
    });
  }

  /** Returns the writes that delete what a destroyed service no longer needs, and keep what its volumes need. */
  #listLeftovers({ name, isOneOff, indexes }: ServiceRecord): Write[] {
    const view = this.#view;
    const writes: Write[] = [];
    if (indexes !== undefined) writes.push(view.put("numbering", name, { indexes }));
    if (view.get("pruned", name) === undefined)
      writes.push({ type: "deletePrefix", prefix: view.dataKey(`revisions/${name}/`) });
    // The volumes of a one-off job belong to the service that it was made from. If that has never run, it needs the job's pin to find them.
    if (isOneOff === true && !isOnlyPin(view.fleet.pins(), replicaUnit(name, RUN)))
      writes.push({ type: "delete", key: view.keys.pin(replicaUnit(name, RUN)) });
    return writes;
  }

  #timers(
    { record, replicas, isProjectStarting, dependency, errorRate, isDoubtful, areMachinesUnsettled }: Observation,
    runUnit: RunUnit | undefined,
  ): Timers {
    const { name, phase, wanted } = record;
    const run = activeRun(record);
    if (phase === "destroying" || (run === undefined && (isSettled(phase) || phase === "paused"))) {
      this.#since.delete(name);
      return { idleMs: 0, readyMs: 0 };
    }
    const nowMs = this.#context.clock.monotonicMs();
    const idle = [
      // A skipped tick changes the record, but not its run.
      run === undefined
        ? this.#view.unchanged("service", name).modRevision
        : [run.number, runUnit?.isRunning, runUnit?.bootId],
      isProjectStarting,
      isDoubtful,
      // The wait for a machine for the surge replica does not count against a deploy.
      areMachinesUnsettled && replicas[0]?.index === SURGE && replicas[0].condition === "unschedulable",
      dependency?.hasStarted,
      ...replicas.map(({ changedAt }) => changedAt),
    ].join();
    const ready = replicas
      .filter((one) => one.condition === "ready" && one.revision === wanted.revision)
      .map(({ unit, changedAt }) => `${unit} ${changedAt}`);
    const failing = `failing ${wanted.revision} ${errorRate !== undefined}`;
    const since = new Map([idle, failing, ...ready].map((fact) => [fact, this.#since.get(name)?.get(fact) ?? nowMs]));
    this.#since.set(name, since);
    const [idleMs = 0, failingMs, ...readyMs] = since.values().map((startMs) => nowMs - startMs);
    return { idleMs, failingMs, readyMs: Math.max(0, ...readyMs) };
  }

  #writes(action: Action, revision: RevisionRecord): Write[] {
    const { keys } = this.#view;
    const { unit } = action;
    const unschedule: Write = { type: "delete", key: keys.target(unit) };
    switch (action.do) {
      case "put": {
        const options = replicaOptions(revision, action.revision, action.boundTo, action.run);
        return [
          ...unitFileWrites(keys, unit, awaitMounts(this.#view, unit, options)),
          { type: "put", key: keys.targetState(unit), value: "launched" },
          // The engine's reason was about the earlier unit file.
          action.isRescheduled === true ? unschedule : { type: "delete", key: keys.why(unit) },
        ];
      }
      case "evict":
        return [unschedule];
      case "remove":
        return [{ type: "deletePrefix", prefix: keys.job(unit) }];
      case "set-desired":
        return [{ type: "put", key: keys.targetState(unit), value: action.desired }];
    }
  }
}
