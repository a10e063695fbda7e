import { stripVTControlCharacters } from "node:util";
import { forEachParallel } from "@keelson/types";
import { globMatches, JOURNAL_TEXT_MAX, type JournalEntry, type JournalQuery } from "@keelson/unit";
import { ApiError } from "../errors.ts";
import type { FleetClient } from "./client.ts";

/** In a larger cluster only those machines are asked that have the units, or had them according to the events. */
const ASK_ALL_MAX = 30;
const REQUESTS_MAX = 8;
const EVENTS_MS = 2_000;
/** The most entries of one answer. */
export const JOURNAL_LINES_MAX = 10_000;
/** The most answers with which a follower catches up with one machine. By default, journald admits fewer in a burst. */
const ANSWERS_MAX = 10;

/** The time of the last entries that were read, and their number. */
interface Cursor {
  readonly atMs: number;
  readonly count: number;
}

/** Entries of one machine. `limit` is set if earlier ones are missing. */
interface Answer {
  readonly entries: readonly JournalEntry[];
  readonly limit: string | undefined;
}

export interface JournalPage {
  /** In the order of time. */
  readonly entries: readonly JournalEntry[];
  /** By the name of a machine that has or had one of the units: why its entries are missing. */
  readonly errors: ReadonlyMap<string, Error>;
}

/** Reads the journals of some units from their present and former machines. */
export class ClusterJournal {
  readonly #client: FleetClient;
  #query: JournalQuery;
  readonly #only: string | undefined;
  readonly #cursors = new Map<string, Cursor>();
  /** The machines that are known to have had one of the units, and the events that were read for that. */
  readonly #homes = new Set<string>();
  #eventsAfter = 0;
  #knowsPresent = false;
  #firstMs: number | undefined;

  /** @param machineID the only machine to ask */
  constructor(client: FleetClient, query: JournalQuery, machineID?: string) {
    this.#client = client;
    this.#query = query;
    this.#only = machineID;
  }

  /** Continues with other units, for example because a deploy has added a service. */
  setUnits(units: readonly string[]): void {
    if (units.join() !== this.#query.units.join()) this.#knowsPresent = false;
    this.#query = { ...this.#query, units };
  }

  /** Returns the last `lines` entries at first, and then those that are new. */
  async next(signal?: AbortSignal): Promise<JournalPage> {
    const isFirst = this.#firstMs === undefined;
    const [machines, present] = await Promise.all([this.#client.machines(), this.#findHomes()]);
    const firstMs = (this.#firstMs ??= Date.now());
    const asksAll = isFirst && this.#only === undefined && machines.length <= ASK_ALL_MAX;
    const asked = machines.filter(({ id }) => asksAll || this.#homes.has(id));
    const pages: (readonly JournalEntry[])[] = [];
    const errors = new Map<string, Error>();
    for (const id of present)
      if (!asked.some((machine) => machine.id === id))
        errors.set(id.slice(0, 8), new ApiError(502, "the machine is away"));
    await forEachParallel(asked, REQUESTS_MAX, async ({ id, name = id }) => {
      try {
        const from = this.#cursors.get(id) ?? { atMs: this.#query.sinceMs ?? firstMs, count: 0 };
        const { entries, limit } = await (isFirst ? this.#readLast(id, signal) : this.#readNew(id, from, signal));
        pages.push(entries);
        if (limit !== undefined)
          errors.set(name, new ApiError(413, `it has more than ${limit}, of which the last are shown`));
      } catch (error) {
        if (!(error instanceof ApiError) || error.status === 400) throw error;
        if (this.#homes.has(id)) errors.set(name, error);
      }
    });
    const entries = pages.flat().sort((a, b) => a.atMs - b.atMs);
    const isCut = isFirst && this.#query.lines < JOURNAL_LINES_MAX;
    return { entries: isCut ? entries.slice(Math.max(0, entries.length - this.#query.lines)) : entries, errors };
  }

  /** Returns the machines that have the units now. */
  async #findHomes(): Promise<string[]> {
    const { units } = this.#query;
    const isOurs = (name: string) => units.some((unit) => unit === name || globMatches(unit, name));
    let present = this.#only === undefined ? [] : [this.#only];
    if (this.#only === undefined) {
      // Journals can be read without etcd, and so without the events.
      const found = await this.#client.events(this.#eventsAfter, AbortSignal.timeout(EVENTS_MS)).catch(() => undefined);
      for (const { name, kind, machineId } of found?.events ?? [])
        if (machineId !== undefined && isOurs(kind === "service" ? `${name}@1.service` : name))
          this.#homes.add(machineId);
      const filter = units.length === 1 && !units[0]?.includes("*") ? { unitName: units[0] } : {};
      if (!this.#knowsPresent || !found?.after)
        present = (await this.#client.states(filter)).flatMap(({ name, machineID }) => (isOurs(name) ? machineID : []));
      this.#knowsPresent = true;
      this.#eventsAfter = found?.after ?? this.#eventsAfter;
    }
    for (const id of present) this.#homes.add(id);
    return present;
  }

  async #readLast(id: string, signal: AbortSignal | undefined): Promise<Answer> {
    const { lines, sinceMs } = this.#query;
    const { nowMs, entries } = await this.#client.searchJournal(id, this.#query, signal);
    // An answer that `lines` has cut may lack entries with the time of its last one.
    this.#moveCursor(id, entries, entries.length < lines ? (sinceMs ?? nowMs) : nowMs);
    return { entries, limit: findReachedLimit(entries) };
  }

  /** A machine answers with its latest entries, so a burst is read backwards until it meets the cursor. */
  async #readNew(id: string, from: Cursor, signal: AbortSignal | undefined): Promise<Answer> {
    const query = { ...this.#query, sinceMs: from.atMs, lines: JOURNAL_LINES_MAX };
    let { entries } = await this.#client.searchJournal(id, query, signal);
    let limit = findReachedLimit(entries);
    for (let answers = 1; limit !== undefined && answers < ANSWERS_MAX; answers++) {
      const untilMs = entries[0]?.atMs;
      const earlier = await this.#client.searchJournal(id, { ...query, untilMs }, signal);
      entries = [...earlier.entries, ...entries.filter(({ atMs }) => atMs !== untilMs)];
      limit = findReachedLimit(earlier.entries);
    }
    this.#moveCursor(id, entries, from.atMs);
    return { entries: entries.filter(({ atMs }, i) => atMs !== from.atMs || i >= from.count), limit };
  }

  #moveCursor(id: string, entries: readonly JournalEntry[], earliestMs: number): void {
    const atMs = Math.max(entries.at(-1)?.atMs ?? 0, earliestMs);
    this.#cursors.set(id, { atMs, count: entries.filter((entry) => entry.atMs === atMs).length });
  }
}

/** Returns the limit at which a machine has ended its answer, if it has. */
function findReachedLimit(entries: readonly JournalEntry[]): string | undefined {
  if (entries.length >= JOURNAL_LINES_MAX) return String(JOURNAL_LINES_MAX);
  const length = entries.reduce((sum, { text }) => sum + text.length, 0);
  return length > JOURNAL_TEXT_MAX ? `${JOURNAL_TEXT_MAX >> 20} MiB` : undefined;
}

/** Formats an entry as journalctl does, in the time zone of this process. */
export function formatEntry({ atMs, source, text }: JournalEntry): string {
  const date = new Date(atMs);
  return plainText(`${date.toDateString().slice(4, 10)} ${date.toTimeString().slice(0, 8)} ${source}: ${text}`);
}

/** Removes what would control a terminal. */
export const plainText = (text: string): string => stripVTControlCharacters(text).replaceAll(/(?![\t\n])\p{Cc}/gu, "");
