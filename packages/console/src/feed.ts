import { type Clock, formatErrorChain, sleep } from "@keelson/types";
import { changesOf, type Seen } from "./core/activity.ts";
import { addMachineProblems, presentConditions } from "./core/conditions.ts";
import { presentAbsences } from "./core/history.ts";
import { pageOf } from "./core/page.ts";
import { pageServices } from "./core/services.ts";
import { presentStorage } from "./core/volumes.ts";
import type { ConsoleSource } from "./source.ts";
import { isReadOnly, type ServiceSource } from "./source.ts";

/** A change of the cluster that the page lists. */
interface Change {
  readonly atMs: number;
  readonly text: string;
}

/** Maximum number of changes that the page lists. */
const CHANGES_MAX = 50;

export interface FeedOptions {
  readonly source: ConsoleSource;
  readonly clock: Clock;
  /** Pause between two looks at the cluster. */
  readonly everyMs: number;
}

/** Factor of the pause while nobody watches. The times of changes are then as inexact. */
const UNWATCHED_FACTOR = 4;

/** Looks at the cluster, once for all pages, and also while there is none: the page shows what happened before it was opened. */
export class Feed implements Disposable {
  readonly #options: FeedOptions;
  readonly #watchers = new Set<(text: string) => void>();
  readonly #changes: Change[] = [];
  readonly #startMs: number;
  #services: Awaited<ReturnType<ServiceSource["look"]>> = { services: [], events: [] };
  #seen: Seen | undefined;
  #text: string | undefined;
  #wake = new AbortController();
  #isClosed = false;

  constructor(options: FeedOptions) {
    this.#options = options;
    this.#startMs = options.clock.wallMs();
    void this.#run();
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#wake.abort();
  }

  /** Calls `show` with the page's content as JSON: at once if it is known, and after each change. */
  watch(show: (text: string) => void): Disposable {
    this.#watchers.add(show);
    if (this.#watchers.size > 1) {
      if (this.#text !== undefined) show(this.#text);
    } else {
      // The last look may be old.
      this.#text = undefined;
      this.#wake.abort();
    }
    return { [Symbol.dispose]: () => void this.#watchers.delete(show) };
  }

  async #run(): Promise<void> {
    const { clock, everyMs } = this.#options;
    while (!this.#isClosed) {
      this.#wake = new AbortController();
      const isWatched = this.#watchers.size > 0;
      await this.#look();
      await sleep(clock, isWatched ? everyMs : UNWATCHED_FACTOR * everyMs, this.#wake.signal);
    }
  }

  async #look(): Promise<void> {
    const text = JSON.stringify(await this.#read().catch((error: unknown) => ({ problem: formatErrorChain(error) })));
    if (text === this.#text) return;
    this.#text = text;
    for (const show of this.#watchers) show(text);
  }

  async #read(): Promise<object> {
    const { source, clock } = this.#options;
    const [state, found] = await Promise.all([
      source.look(),
      source.services?.look(this.#watchers.size > 0).catch(() => undefined),
    ]);
    this.#services = found ?? this.#services;
    const names = new Set(this.#services.services.map(({ name }) => name));
    const isReplica = (unit: string) => names.has(unit.split("@")[0] ?? "");
    const { seen, lines } = changesOf(this.#seen, state, isReplica);
    this.#seen = seen;
    this.#changes.unshift(...lines.map((text) => ({ atMs: clock.wallMs(), text })).toReversed());
    this.#changes.splice(CHANGES_MAX);
    // Of the other events, this feed has seen those since its start itself.
    const events = this.#services.events.filter(({ kind, name, atMs, isWarning, machineId }) =>
      kind === "unit" && isReplica(name)
        ? isWarning
        : atMs < this.#startMs || (kind !== "unit" && (kind !== "machine" || machineId !== undefined)),
    );
    const changes = [
      ...this.#changes,
      ...events.map(({ atMs, name, message }) => ({ atMs, text: `${name} ${message}` })).toReversed(),
    ];
    const { conditions = [] } = this.#services;
    const page = pageOf(addMachineProblems(state, conditions), source.act !== undefined);
    const { services, labels } = pageServices(this.#services.services, !isReadOnly(source), conditions);
    if (found === undefined && services.length > 0)
      labels.unshift({ text: "services: no answer, shown as they were", tone: "bad" });
    const storage = presentStorage(this.#services.storage ?? { volumes: [], problems: [] }, clock.wallMs());
    return {
      ...page,
      labels: [...labels, ...storage.labels, ...page.labels],
      services,
      absences: presentAbsences(this.#services.absences ?? []),
      storage,
      conditions: presentConditions(conditions),
      changes: changes.sort((a, b) => b.atMs - a.atMs).slice(0, CHANGES_MAX),
    };
  }
}
