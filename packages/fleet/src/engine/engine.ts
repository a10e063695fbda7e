import { LeaseGoneError, type Session, StoreUnavailableError } from "@keelson/coordination";
import { SystemRandom } from "@keelson/log/system";
import { Backoff, type Clock, type Logger, type MachineId, type Random, sleep, VERSION } from "@keelson/types";
import { Leases } from "../agent/leases.ts";
import type { CauseKind, ClusterView, Job, Plan } from "../core/model.ts";
import { Metrics } from "../metrics.ts";
import type { Registry } from "../registry/registry.ts";
import type { FleetStore } from "../store.ts";
import { Signal, unlessAborted } from "../time.ts";
import { changesOf, type Mandate } from "./changes.ts";
import { PlanWriter, UNITS_PER_COMMIT_MAX } from "./plan-writer.ts";
import { Planner } from "./planner.ts";

/** Options of {@link Engine}. */
export interface EngineOptions {
  readonly store: FleetStore;
  readonly registry: Registry;
  readonly clock: Clock;
  /** Spreads retries of several machines. Default: the kernel's generator. */
  readonly random?: Random;
  readonly logger: Logger;
  readonly machineId: MachineId;
  /**
   * Time until a dead leader is replaced, and for which absent machines count as alive after an outage. Default 4 s.
   */
  readonly ttlMs?: number;
  /** The lease of the machine, which the election shares. Default: the engine has its own, with the time to live `ttlMs`. */
  readonly leases?: Leases;
  /** Maximum number of units in one transaction, up to 40, the default. */
  readonly unitsPerCommit?: number;
  readonly metrics?: Metrics;
}

/** Changes within this time are handled by one plan. */
const DEBOUNCE_MS = 5;
/** Time for which the first machine that returns from a power cut waits for the others, instead of taking all their units. */
const BOOT_MS = 60_000;

/** Reports whether more machines with units are absent than machines are present. */
function isMostlyAbsent({ jobs, machines }: ClusterView): boolean {
  const present = new Set(machines.map(({ id }) => id));
  const absent = new Set(jobs.flatMap(({ target }) => target ?? [])).difference(present);
  return absent.size > Math.max(1, present.size);
}

/**
 * Schedules units while it is the elected leader of all engines. Everything it writes is conditional on its own
 * election key, so a deposed engine that has not noticed it yet changes nothing.
 */
export class Engine {
  readonly #options: Required<EngineOptions>;
  readonly #planner: Planner;
  readonly #writer: PlanWriter;
  readonly #hasOwnLease: boolean;
  #isLeader = false;
  #leaderSinceMs = 0;
  #waitingUnits = 0;
  #isPlanning = false;
  /** Whether the next plan depends on which units are up: a drain may wait for them, and pins record their first start. */
  #awaitsStates = false;
  /** Time until which absent machines count as alive: they may have lost the store for a while, as this engine did. */
  #settledAtMs = 0;
  /** Time until which this engine assumes that absent machines are still booting, if most are absent. */
  #bootingUntilMs = 0;

  constructor(options: EngineOptions) {
    this.#options = {
      ttlMs: 4_000,
      leases: new Leases(options.clock, options.ttlMs),
      unitsPerCommit: UNITS_PER_COMMIT_MAX,
      metrics: new Metrics(),
      random: new SystemRandom(),
      ...options,
    };
    this.#hasOwnLease = options.leases === undefined;
    this.#planner = new Planner(options.clock, options.logger);
    this.#writer = new PlanWriter(this.#options);
    this.#options.metrics.gauge(
      "fleet_engine_waiting_units",
      "Units that no machine fits, as of the last round.",
      () => (this.#isLeader ? this.#waitingUnits : 0),
    );
    this.#options.metrics.gauge(
      "fleet_engine_leader_start_time",
      "Start of this leadership, 0 when not leading.",
      () => (this.#isLeader ? this.#leaderSinceMs / 1_000 : 0),
    );
  }

  get isLeader(): boolean {
    return this.#isLeader;
  }

  /** Whether a plan is being calculated or written. */
  get isPlanning(): boolean {
    return this.#isPlanning;
  }

  /** Campaigns for the leadership, leads, and campaigns again, until the signal aborts; then resigns at once. */
  async run(signal: AbortSignal): Promise<void> {
    const { store, registry, clock, random, logger, ttlMs, leases } = this.#options;
    const backoff = new Backoff({ clock, random, minMs: 200, maxMs: 2_000 });
    let contactMs = clock.monotonicMs();
    let session: Session | undefined;
    while (!signal.aborted) {
      try {
        if (session === undefined) {
          session = await leases.open(store);
          // The other machines can reach the store again from now on, also while this engine waits for the lease of a
          // dead leader to expire.
          if (this.#settledAtMs === Number.POSITIVE_INFINITY) this.#settledAtMs = clock.monotonicMs() + ttlMs;
        }
        contactMs = clock.monotonicMs();
        backoff.reset();
        await this.#stand(session, signal);
      } catch (error) {
        if (signal.aborted) break;
        if (!(error instanceof StoreUnavailableError) && !(error instanceof LeaseGoneError)) throw error;
        logger.warn("engine lost the store or its leadership; units stay where they are", { error });
        // A valid session proves contact within its time to live: a mere change of etcd's leader is no outage.
        if (session !== undefined && !session.lost.aborted) contactMs = clock.monotonicMs();
        else if (session !== undefined || clock.monotonicMs() - contactMs >= ttlMs) {
          this.#settledAtMs = Number.POSITIVE_INFINITY;
        }
        await backoff.wait(signal);
      } finally {
        this.#isLeader = false;
        if (session?.lost.aborted === true) session = undefined;
      }
    }
    if (this.#hasOwnLease) await leases.close({ revoke: true });
    else if (session !== undefined) await leases.resign(store, registry.keys.engineElection, session, signal);
  }

  async #stand(session: Session, signal: AbortSignal): Promise<void> {
    const { store, registry, clock, logger, machineId } = this.#options;
    const value = JSON.stringify({ MachineID: machineId, Version: VERSION });
    const won = await store.campaign(session, registry.keys.engineElection, value, signal);
    const { isCommitted, revision } = await store.commit(
      [won],
      [{ type: "put", key: won.key, value, lease: session.lease }],
    );
    if (!isCommitted) throw new LeaseGoneError("engine is no longer the leader");
    // The view must include the last writes, by a former leader or by this engine, before anything is decided.
    await registry.sync();
    // After a power cut of the whole cluster, no unit has been scheduled since this machine registered.
    const registered = registry.view.machine(machineId)?.modRevision ?? revision;
    const isColdStart =
      this.#leaderSinceMs === 0 &&
      [...registry.view.eachUnit()].every(({ targetRevision }) => targetRevision < registered);
    if (isColdStart && registry.view.unitCount > 0) this.#bootingUntilMs = clock.monotonicMs() + BOOT_MS;
    this.#isLeader = true;
    this.#leaderSinceMs = clock.wallMs();
    logger.info("engine became leader", { machineId });
    const end = AbortSignal.any([signal, session.lost]);
    await this.#lead({ key: won.key, modRevision: revision }, end);
    if (!signal.aborted) throw new LeaseGoneError("engine's lease has ended");
  }

  async #lead(mandate: Mandate, end: AbortSignal): Promise<void> {
    const { registry, clock } = this.#options;
    const changed = new Signal();
    using _ = registry.subscribe((topics) => (topics.has("schedule") || this.#awaitsStates) && changed.raise());
    const unsettledMs = this.#settledAtMs - clock.monotonicMs();
    using _later = clock.after(Math.max(0, unsettledMs), () => changed.raise());
    using _booted = clock.after(Math.max(0, this.#bootingUntilMs - clock.monotonicMs()), () => changed.raise());
    changed.raise();
    while (!end.aborted) {
      await changed.wait(end);
      await sleep(clock, DEBOUNCE_MS, end);
      if (end.aborted) return;
      this.#isPlanning = true;
      const isDone = await unlessAborted(this.#round(mandate, end), end).finally(() => (this.#isPlanning = false));
      if (isDone === false) changed.raise();
    }
  }

  /** Makes and writes one plan. Returns false when something changed meanwhile, so that another plan is needed. */
  async #round(mandate: Mandate, end: AbortSignal): Promise<boolean> {
    const { registry, clock, metrics } = this.#options;
    const startMs = clock.monotonicMs();
    const cluster = registry.view.cluster();
    const isBooting = startMs < this.#bootingUntilMs && isMostlyAbsent(cluster);
    const view = { ...cluster, isSettled: startMs >= this.#settledAtMs && !isBooting };
    const drained = new Set(view.machines.filter(({ cordon }) => cordon === "drain").map(({ id }) => id));
    const isUncreated = ({ name, desired, requirements }: Job) => {
      const pin = desired === "launched" ? view.pins?.get(name) : undefined;
      return (
        pin !== undefined &&
        requirements.volumes?.some((path) => pin.volumes.includes(path) && !pin.created.includes(path)) === true
      );
    };
    this.#awaitsStates = view.jobs.some(
      (job) => job.target !== undefined && (drained.has(job.target) || isUncreated(job)),
    );
    // The registry may change while a long plan is calculated. The writes are conditional on the units as the plan
    // saw them.
    const units = [...registry.view.eachUnit()];
    const pinRevisions = registry.view.pinRevisions();
    const plan = await this.#planner.plan(view, end);
    if (plan === undefined) return true;
    metrics.count("fleet_engine_reconcile_count_total");
    this.#waitingUnits = plan.waiting.size;
    this.#countReasons(plan);
    const writtenMs = clock.monotonicMs();
    const { isDone, lastRevision } = await this.#writer.write(
      mandate,
      changesOf(plan, units, view.machines, pinRevisions),
    );
    await this.#writer.collectGarbage(mandate);
    // The next round must see the writes of this one, or it would decide on them again.
    await (isDone ? registry.catchUp(lastRevision, clock.monotonicMs() - writtenMs) : registry.sync());
    metrics.observe("fleet_engine_reconcile_duration_second", (clock.monotonicMs() - startMs) / 1_000);
    return isDone;
  }

  #countReasons(plan: Plan): void {
    const { metrics } = this.#options;
    const count = (type: string, by: number) => {
      if (by > 0) metrics.count("fleet_engine_reconcile_failure_count_total", { type }, by);
    };
    const having = (kind: CauseKind) => plan.decisions.filter(({ cause }) => cause === kind).length;
    count("machine_away", having("machine-gone"));
    count("run_failure", having("machine-unfit"));
    count("schedule_failure", plan.waiting.size);
  }
}
