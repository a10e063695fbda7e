import { StoreUnavailableError } from "@keelson/coordination";
import { type Clock, formatErrorChain, type Logger, type Revision } from "@keelson/types";
import type { ConditionMonitor } from "../conditions/monitor.ts";
import { listConditionFacts } from "../conditions/monitoring.ts";
import {
  type ClusterEvent,
  eventsBetween,
  type Fact,
  type Facts,
  indexFacts,
  isSameEvent,
  selectEvents,
} from "../core/events.ts";
import type { Write } from "../deprecated.ts";
import type { Engine } from "../engine/engine.ts";
import type { Loops } from "../loops.ts";
import type { Registry } from "../registry/registry.ts";
import type { RegistryView } from "../registry/view.ts";
import type { LazyServices } from "../services-port.ts";
import { unlessAborted } from "../time.ts";
import { machineFacts, unitFacts } from "./facts.ts";
import { batchKey, type EventBatch, readBatches } from "./store.ts";

export interface RecorderOptions {
  readonly registry: Registry;
  readonly engine: Pick<Engine, "isLeader">;
  readonly services: LazyServices | undefined;
  readonly conditions?: Pick<ConditionMonitor, "subscribe">;
  readonly loops: Loops;
  readonly clock: Clock;
  readonly logger: Logger;
}

const EVENTS_KEPT = 1_000;
const INTERVAL_MS = 500;
/** Time for which an event waits for this engine to lead, or for etcd. */
const PENDING_MS = 60_000;
/** Two servers note the same event within this time. */
const SAME_MS = 3_000;
const RETRY_MS = 10_000;
const DELETES_MAX = 100;

/** Finds events in the changes of the registry. Every engine does so and the leader stores them, so the loss of a leader is an event, too. */
export class EventRecorder {
  readonly #options: RecorderOptions;
  #pending: (Omit<EventBatch, "serial"> & { readonly foundMs: number })[] = [];
  /** Undefined unless this recorder was the last to read or write. */
  #stored: EventBatch[] | undefined;
  #problems: Fact[] = [];
  #seen: { readonly facts: Facts; readonly revision: Revision; readonly problems: Fact[] } | undefined;
  /** The reason for which etcd has last refused events. */
  #logged = "";

  constructor(options: RecorderOptions) {
    this.#options = options;
  }

  /** Records events until the signal aborts. Never rejects, because the cluster works without its events. */
  async run(signal: AbortSignal): Promise<void> {
    const { registry, conditions, loops } = this.#options;
    using _ = conditions?.subscribe((list) => (this.#problems = listConditionFacts(list)));
    await registry.loaded(signal);
    const [round, wakeOn] = [() => this.#record(signal), [registry, conditions]];
    await loops.run({ name: "recording of events", wakeOn, round, restMs: INTERVAL_MS, retryMs: RETRY_MS }, signal);
  }

  async #record(signal: AbortSignal): Promise<number> {
    const { services, engine, clock, logger } = this.#options;
    await services?.loaded();
    this.#findEvents();
    this.#pending = this.#pending.filter(({ foundMs }) => clock.monotonicMs() - foundMs < PENDING_MS);
    try {
      if (!engine.isLeader) this.#stored = undefined;
      else if (this.#pending.length > 0) await unlessAborted(this.#write(), signal);
    } catch (error) {
      if (!(error instanceof StoreUnavailableError)) throw error;
      if (formatErrorChain(error) !== this.#logged) logger.warn("events were not recorded, retrying", { error });
      this.#logged = formatErrorChain(error);
    }
    return this.#pending.length === 0 ? Number.POSITIVE_INFINITY : INTERVAL_MS;
  }

  #findEvents(): void {
    const { registry, services, clock } = this.#options;
    const [{ view, revision }, problems, seen] = [registry, this.#problems, this.#seen];
    if (revision === seen?.revision && problems === seen.problems) return;
    const facts = indexFacts([
      ...machineFacts(view),
      ...(services?.opened?.facts() ?? []),
      ...unitFacts(view),
      ...problems,
    ]);
    const events = seen === undefined ? [] : eventsBetween(seen.facts, facts, clock.wallMs());
    if (events.length > 0) this.#pending.push({ revision, events, foundMs: clock.monotonicMs() });
    this.#seen = { facts, revision, problems };
  }

  async #write(): Promise<void> {
    const { registry } = this.#options;
    const stored = this.#stored ?? (await this.#takeOver());
    const events = selectEvents(
      this.#pending.flatMap((one) => one.events),
      stored.flatMap((one) => one.events),
    );
    this.#stored = undefined;
    if (isUnused(registry.view)) {
      if (stored.splice(0).length > 0)
        await registry.store.commit([], [{ type: "deletePrefix", prefix: registry.keys.data("events/") }]);
    } else if (events.length > 0) {
      const batch = { serial: (stored.at(-1)?.serial ?? 0) + 1, revision: this.#pending.at(-1)?.revision ?? 0, events };
      const key = batchKey(registry, batch.serial);
      stored.push(batch);
      let count = 0;
      const firstKept = stored.findLastIndex((one) => (count += one.events.length) >= EVENTS_KEPT);
      const deletes = stored
        .splice(0, Math.min(firstKept, DELETES_MAX))
        .map(({ serial }): Write => ({ type: "delete", key: batchKey(registry, serial) }));
      const { isCommitted } = await registry.store.commit(
        [{ key, createRevision: 0 }],
        [{ type: "put", key, value: JSON.stringify(batch) }, ...deletes],
      );
      if (!isCommitted) return;
    }
    [this.#stored, this.#pending] = [stored, []];
  }

  /** Reads the stored events, and forgets those that are among them. */
  async #takeOver(): Promise<EventBatch[]> {
    const stored = await readBatches(this.#options.registry);
    const recent = stored.slice(-3).flatMap(({ events }) => events);
    const isNew = (event: ClusterEvent) =>
      !recent.some((old) => isSameEvent(old, event) && Math.abs(old.atMs - event.atMs) < SAME_MS);
    this.#pending = this.#pending.flatMap((one) =>
      one.revision > (stored.at(-1)?.revision ?? 0) ? { ...one, events: one.events.filter(isNew) } : [],
    );
    return stored;
  }
}

/** A lone server without units keeps no events: its etcd can join a cluster only while it has no lasting key. */
function isUnused(view: RegistryView): boolean {
  return view.machines().length <= 1 && view.unitCount === 0 && !view.hasServices;
}
