import { type ClusterEvent, ClusterJournal, type FleetClient, formatEntry } from "@keelson/fleet/client";
import { forEachParallel, formatErrorChain } from "@keelson/types";
import { type BackupStatusEntity, type ServiceEntity, ServicesClient, type VolumesEntity } from "./client.ts";
import { countTimed } from "./monitoring/history/core/steps.ts";
import { HistoryWatch } from "./monitoring/history/watch.ts";
import { TRAFFIC_STEP_MS } from "./monitoring/traffic-step.ts";

const POINTS = 120;
/** Time after a step at which all machines have its sample. */
const LAG_MS = 1_000;
const EVENTS_KEPT = 200;
const LOG_LINES = 300;
const REQUESTS_MAX = 8;
/** Pause between two reads of the volumes. */
const STORAGE_PAUSE_MS = 2_000;

/** Returns the time of the newest sample that all machines have. */
const findEndMs = () => Math.floor((Date.now() - LAG_MS) / TRAFFIC_STEP_MS) * TRAFFIC_STEP_MS;

/** The traffic of a service in one step, over all machines. */
interface Sum {
  requests: number;
  errors: number;
  /** Number of requests with a latency, and the sum of those. */
  timed: number;
  totalMs: number;
}

/** Follows the services of a cluster, with their traffic, history, volumes and events. It is the `ServiceSource` of the web page. */
export class ServiceWatch {
  readonly #client: () => FleetClient;
  readonly #history: HistoryWatch;
  #services: readonly ServiceEntity[] = [];
  /** By service and time. */
  readonly #sums = new Map<string, Map<number, Sum>>();
  /** By machine: the time of its last sample. */
  readonly #sampledMs = new Map<string, number>();
  #endMs = 0;
  #isGathering = false;
  #events: { events: ClusterEvent[]; after: number } = { events: [], after: 0 };
  #isReadingEvents = false;
  #storage: (VolumesEntity & Pick<BackupStatusEntity, "problems">) | undefined;
  /** Time of the next read of the volumes. It is infinite while a read is under way. */
  #storageDueMs = 0;

  /** @param client returns the client of a fleetd that answers */
  constructor(client: () => FleetClient) {
    this.#client = client;
    this.#history = new HistoryWatch(client);
  }

  /** Waits neither for other machines nor for etcd: traffic, history, volumes and events come from earlier calls. Only with `isWatched` are all machines asked. */
  async look(isWatched: boolean) {
    const client = this.#client();
    const [services, conditions] = await Promise.all([
      new ServicesClient(client).services(),
      isWatched ? client.conditions() : undefined,
    ]);
    this.#services = services;
    // A failure is repaired by a later call.
    if (isWatched && services.length > 0) void Promise.allSettled([this.#gatherTraffic(), this.#history.gather()]);
    this.#readEvents().catch(() => {});
    if (isWatched && performance.now() >= this.#storageDueMs) void this.#readStorage();
    return {
      services: services.map((service) => ({
        ...service,
        traffic: this.#seriesOf(service.name),
        day: isWatched ? this.#history.summarize(service) : undefined,
      })),
      absences: this.#history.absences,
      events: this.#events.events,
      storage: this.#storage,
      conditions,
    };
  }

  readHistory(name: string) {
    const service = this.#services.find((one) => one.name === name);
    if (service === undefined) return undefined;
    const none = Array.from({ length: POINTS }, () => null);
    const { requests = none, errors = none, latencyMs = none } = this.#seriesOf(name) ?? {};
    const startMs = (this.#endMs || findEndMs()) - POINTS * TRAFFIC_STEP_MS;
    return this.#history.describe(service, { startMs, stepMs: TRAFFIC_STEP_MS, requests, errors, latencyMs });
  }

  /** Returns the function that reads the newest lines of all replicas. */
  openLog(service: string): () => Promise<string> {
    let reader: ClusterJournal | undefined;
    let lines: string[] = [];
    return async () => {
      if (reader === undefined)
        [reader, lines] = [
          new ClusterJournal(this.#client(), { units: [`${service}@*.service`], lines: LOG_LINES }),
          [],
        ];
      const { entries, errors } = await reader.next().catch((error: unknown) => {
        reader = undefined; // its fleetd may be gone
        throw error;
      });
      lines = [
        ...lines,
        ...entries.map((entry) => `${entry.unit.replace(/\.service$/, "")} | ${formatEntry(entry)}`),
      ].slice(-LOG_LINES);
      return [
        ...lines,
        ...errors.entries().map(([machine, { message }]) => `Lines of ${machine} are missing: ${message}`),
      ].join("\n");
    };
  }

  async change(action: "scale" | "rollback" | "run", service: string, number: number): Promise<void> {
    await new ServicesClient(this.#client())[action](service, number);
  }

  async #readEvents(): Promise<void> {
    if (this.#isReadingEvents) return;
    this.#isReadingEvents = true;
    using _ = { [Symbol.dispose]: () => (this.#isReadingEvents = false) };
    const { events, after } = await this.#client().events(this.#events.after);
    this.#events = { events: [...this.#events.events, ...events].slice(-EVENTS_KEPT), after };
  }

  async #readStorage(): Promise<void> {
    this.#storageDueMs = Number.POSITIVE_INFINITY;
    try {
      const client = new ServicesClient(this.#client());
      const { isActive, problems } = await client.readBackupStatus();
      // Listing the volumes would make fleetd load the code for services in a cluster that has none.
      this.#storage = { volumes: isActive ? (await client.call("listVolumes", {})).volumes : [], problems };
    } catch (error) {
      const errors = this.#storage?.problems.filter(({ severity }) => severity === "error") ?? [];
      const message = `this list may be out of date: ${formatErrorChain(error)}`;
      this.#storage = {
        volumes: this.#storage?.volumes ?? [],
        problems: [...errors, { severity: "warning", message }],
      };
    }
    this.#storageDueMs = performance.now() + STORAGE_PAUSE_MS;
  }

  async #gatherTraffic(): Promise<void> {
    const endMs = findEndMs();
    if (this.#isGathering || endMs === this.#endMs) return;
    this.#isGathering = true;
    using _ = { [Symbol.dispose]: () => (this.#isGathering = false) };
    const client = this.#client();
    await forEachParallel(await client.machines(), REQUESTS_MAX, async ({ id }) => {
      const answer = await new ServicesClient(client).traffic(id, this.#sampledMs.get(id) ?? 0).catch(() => undefined);
      for (const { atMs, services } of answer?.samples ?? []) {
        this.#sampledMs.set(id, atMs);
        for (const [name, { requests, errors, latencyMs }] of Object.entries(services)) {
          const sum = this.#sums
            .getOrInsertComputed(name, () => new Map())
            .getOrInsert(atMs, { requests: 0, errors: 0, timed: 0, totalMs: 0 });
          sum.requests += requests;
          sum.errors += errors;
          const timed = latencyMs === undefined ? 0 : countTimed({ requests, errors });
          sum.timed += timed;
          sum.totalMs += timed * (latencyMs ?? 0);
        }
      }
    });
    this.#endMs = endMs;
    for (const [name, sums] of this.#sums) {
      for (const atMs of sums.keys()) if (Math.abs(endMs - atMs) >= POINTS * TRAFFIC_STEP_MS) sums.delete(atMs);
      if (sums.size === 0) this.#sums.delete(name);
    }
  }

  #seriesOf(service: string) {
    const sums = this.#sums.get(service);
    if (sums === undefined) return undefined;
    const points = Array.from({ length: POINTS }, (_, i) => sums.get(this.#endMs - (POINTS - 1 - i) * TRAFFIC_STEP_MS));
    const rate = (field: "requests" | "errors") => points.map((sum) => (1_000 * (sum?.[field] ?? 0)) / TRAFFIC_STEP_MS);
    const latencyMs = points.map((sum) => (sum?.timed ? Math.round((10 * sum.totalMs) / sum.timed) / 10 : null));
    return { stepMs: TRAFFIC_STEP_MS, requests: rate("requests"), errors: rate("errors"), latencyMs };
  }
}
