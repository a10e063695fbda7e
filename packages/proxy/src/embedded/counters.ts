import type { ServerResponse } from "node:http";
import { NO_OUTCOMES, type Outcomes, sumOutcomes } from "../core/outcomes.ts";
import { FailureLog } from "../failure-log.ts";
import type { Traffic } from "../port.ts";
import type { Attempt } from "./balancer.ts";

const classify = (status = 502): Partial<Outcomes> => (status >= 500 ? { failed: 1 } : { answered: 1 });

/** Counts the outcomes of the embedded proxy, for each service and for each replica. */
export class Counters {
  /** By `SERVICE`, and by `SERVICE SLOT`. */
  readonly #outcomes = new Map<string, Outcomes>();
  readonly #latenciesMs = new Map<string, number>();
  readonly #failures = new FailureLog();

  listTraffic(): [string, Traffic][] {
    return [...this.#outcomes]
      .filter(([key]) => !key.includes(" "))
      .map(([name, own]) => [name, { ...own, ...this.#failures.read(name), latencyMs: this.#latenciesMs.get(name) }]);
  }

  readReplica(service: string, slot: number): Outcomes {
    const own = this.#outcomes.get(`${service} ${slot}`) ?? NO_OUTCOMES;
    return { ...own, abandoned: this.#failures.countAbandoned(service, slot) };
  }

  /** Counts a request that enters the cluster here. */
  countEntry(service: string, response: ServerResponse): void {
    const [startMs, { url: target, socket }] = [performance.now(), response.req];
    const client = socket.remoteAddress ?? "";
    this.#add(service, { requests: 1, open: 1 });
    response.once("close", () => {
      const [tookMs, { headersSent, statusCode }] = [performance.now() - startMs, response];
      this.#add(service, { open: -1, ...(headersSent ? classify(statusCode) : {}) });
      if (headersSent) this.#latenciesMs.set(service, 0.9 * (this.#latenciesMs.get(service) ?? tookMs) + 0.1 * tookMs);
      if (headersSent && statusCode < 500) return;
      const waitedMs = headersSent ? undefined : tookMs;
      this.#failures.add({ service, isEntry: true, atMs: Date.now(), client, target, waitedMs });
    });
  }

  /** Counts a request to a replica, until the result is disposed of. */
  countAttempt(service: string, slot: number, response: ServerResponse): Attempt {
    const [key, startMs] = [`${service} ${slot}`, performance.now()];
    let isAnswered = false;
    this.#add(key, { requests: 1, open: 1 });
    return {
      noteAnswer: (answer) => {
        isAnswered = true;
        this.#add(key, classify(answer.statusCode));
        answer.on("data", ({ length }: Buffer) => this.#add(key, { bytes: length }));
      },
      [Symbol.dispose]: () => {
        this.#add(key, { open: -1 });
        if (isAnswered || !response.destroyed) return;
        const waitedMs = performance.now() - startMs;
        this.#failures.add({ service, slot, isEntry: false, atMs: Date.now(), client: "", waitedMs });
      },
    };
  }

  /** Forgets all other services, once their requests have ended. */
  keep(services: ReadonlySet<string>): void {
    this.#failures.keep(services);
    for (const [key, { open }] of this.#outcomes) {
      if (open > 0 || services.has(key.replace(/ .*/, ""))) continue;
      this.#outcomes.delete(key);
      this.#latenciesMs.delete(key);
    }
  }

  #add(key: string, added: Partial<Outcomes>): void {
    this.#outcomes.set(key, sumOutcomes([this.#outcomes.get(key) ?? {}, added]));
  }
}
