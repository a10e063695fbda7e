import { ApiError, type FleetClient } from "@keelson/fleet/client";
import { forEachParallel } from "@keelson/types";
import type { HistoryStep } from "../../api/history-entities.ts";
import { type ServiceEntity, ServicesClient } from "../../client.ts";
import { identifyRow, RECENT_MS, STEPS, startOfDay } from "./core/steps.ts";
import { describeDay, describeRecent, type IndexedStep, summarizeDay, type TrafficSeries } from "./core/timeline.ts";

/** The pause between two questions to each machine. */
const PAUSE_MS = 15_000;
const REQUESTS_MAX = 8;

type Service = Pick<ServiceEntity, "name" | "project" | "history">;

interface Machine {
  name: string;
  readonly steps: Map<number, IndexedStep>;
  readonly recent: Map<number, IndexedStep>;
  nextMs: number;
}

/** A machine whose history could not be read. `outdated`: its fleetd is older than 0.6.0, and has none. */
interface Absence {
  readonly machine: string;
  readonly cause: "outdated" | "unreachable";
}

const keyOf = ({ name, project }: Service) => identifyRow({ project, service: name });
const indexStep = (step: HistoryStep): IndexedStep => ({
  ...step,
  rows: new Map(step.rows.map((row) => [identifyRow(row), row])),
});

/** Collects the histories of all machines for the dashboard. After the first time, it asks only for what is new. */
export class HistoryWatch {
  readonly #client: () => FleetClient;
  /** By ID. What a machine has reported stays when the machine is lost. */
  readonly #machines = new Map<string, Machine>();
  readonly #summaries = new Map<string, ReturnType<typeof summarizeDay>>();
  #absences: readonly Absence[] = [];
  /** It is infinite while the machines are being asked. */
  #dueMs = 0;

  constructor(client: () => FleetClient) {
    this.#client = client;
  }

  get absences(): readonly Absence[] {
    return this.#absences;
  }

  /** Asks the machines, unless it has just done so. */
  async gather(): Promise<void> {
    if (performance.now() < this.#dueMs) return;
    this.#dueMs = Number.POSITIVE_INFINITY;
    using _ = { [Symbol.dispose]: () => (this.#dueMs = performance.now() + PAUSE_MS) };
    const client = this.#client();
    const causes = new Map<string, Absence["cause"]>();
    await forEachParallel(await client.machines(), REQUESTS_MAX, async ({ id, name = id }) => {
      try {
        for (const offline of await this.#ask(new ServicesClient(client), id, name)) causes.set(offline, "unreachable");
      } catch (error) {
        causes.set(name, error instanceof ApiError && [404, 501].includes(error.status) ? "outdated" : "unreachable");
      }
    });
    this.#absences = [...causes].map(([machine, cause]) => ({ machine, cause }));
    this.#prune(Date.now());
  }

  /** Returns the failed requests and the marks of a service in the last 24 hours. */
  summarize(service: Service): ReturnType<typeof summarizeDay> {
    const deploys = service.history.map(({ revision, createdMs }) => ({ revision, atMs: createdMs }));
    return this.#summaries.getOrInsertComputed(`${keyOf(service)} ${deploys.at(-1)?.atMs}`, () =>
      summarizeDay([...this.#machines.values()], keyOf(service), deploys, Date.now()),
    );
  }

  /** Returns the graphs of a service. `traffic` has the requests of the last minutes. */
  describe(service: Service, traffic: TrafficSeries) {
    const [machines, key] = [[...this.#machines.values()], keyOf(service)];
    return {
      day: describeDay(machines, key, Date.now()),
      recent: describeRecent(machines, key, traffic),
      marks: this.summarize(service).marks,
      revisions: service.history,
    };
  }

  /** Reads what is new on one machine. Returns the machines that it knows to be offline. */
  async #ask(client: ServicesClient, id: string, name: string): Promise<readonly string[]> {
    const machine = this.#machines.getOrInsert(id, { name, steps: new Map(), recent: new Map(), nextMs: 0 });
    machine.name = name;
    for (let calls = 1; ; calls++) {
      const answer = await client.call("getHistory", { machineID: id, fromMs: machine.nextMs });
      for (const step of answer.steps) machine.steps.set(step.atMs, indexStep(step));
      for (const step of answer.recent) machine.recent.set(step.atMs, indexStep(step));
      machine.nextMs = answer.nextMs;
      if (!answer.hasMore || calls === STEPS) return answer.offlineMachines;
    }
  }

  #prune(nowMs: number): void {
    const keepAround = (steps: Map<number, IndexedStep>, distanceMs: number) => {
      for (const atMs of steps.keys()) if (Math.abs(nowMs - atMs) > distanceMs) steps.delete(atMs);
    };
    for (const [id, { steps, recent }] of this.#machines) {
      keepAround(steps, nowMs - startOfDay(nowMs));
      keepAround(recent, 2 * RECENT_MS);
      if (steps.size === 0) this.#machines.delete(id);
    }
    this.#summaries.clear();
  }
}
