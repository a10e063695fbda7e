import { gauge, type ServicesContext } from "@keelson/fleet/internal";
import type { Failure, Proxy, Traffic } from "@keelson/proxy";
import { NO_OUTCOMES, subtractOutcomes } from "@keelson/proxy/core";
import { formatLabels, formatMetric } from "@keelson/types/metrics";
import type { TrafficEntity } from "../api/entities.ts";
import { TRAFFIC_STEP_MS } from "./traffic-step.ts";

const KEPT_MS = 600_000;

/** Returns what has happened to a service between two readings. An abandoned request is an error, and has taken as long as its client waited. */
function compare(now: Traffic, before: Traffic | undefined): TrafficEntity["samples"][number]["services"][string] {
  const { requests, answered, failed, abandoned } = subtractOutcomes(now, before ?? NO_OUTCOMES);
  const totalMs = (now.latencyMs ?? 0) * (answered + failed) + now.waitedMs - (before?.waitedMs ?? 0);
  const latencyMs = abandoned === 0 ? now.latencyMs : totalMs / (answered + failed + abandoned);
  const refused = compareRefusals(now, before) || undefined;
  return { requests, answered, errors: failed + abandoned, refused, latencyMs, probes: compareProbes(now, before) };
}

function compareRefusals({ refused = 0, requests }: Traffic, before: Traffic | undefined): number {
  const isReloaded = before === undefined || requests < before.requests;
  return isReloaded ? refused : Math.max(0, refused - (before.refused ?? 0));
}

/** Returns the probes between two readings. A reload of the proxy resets their totals. */
function compareProbes({ probes, requests }: Traffic, before: Traffic | undefined): Traffic["probes"] {
  if (probes === undefined || before?.probes === undefined) return probes;
  if (requests < before.requests || probes.requests < before.probes.requests) return probes;
  return {
    requests: probes.requests - before.probes.requests,
    answered: Math.max(0, probes.answered - before.probes.answered),
  };
}

/** Samples the counters of this machine's proxy. It keeps the last minutes in memory, for the graphs of the web page. */
export class TrafficLog {
  readonly #proxy: Pick<Proxy, "traffic">;
  readonly #context: Pick<ServicesContext, "clock" | "loops">;
  #samples: TrafficEntity["samples"] = [];
  #last: ReadonlyMap<string, Traffic> | undefined;

  constructor(proxy: Pick<Proxy, "traffic">, context: Pick<ServicesContext, "clock" | "loops">) {
    this.#proxy = proxy;
    this.#context = context;
  }

  run(signal: AbortSignal): Promise<void> {
    const { clock, loops } = this.#context;
    const round = async () => {
      await this.#sample(Math.floor(clock.wallMs() / TRAFFIC_STEP_MS) * TRAFFIC_STEP_MS);
      // All machines sample at the same times. Each just after them, since a timer may fire early.
      return TRAFFIC_STEP_MS + 50 - (clock.wallMs() % TRAFFIC_STEP_MS);
    };
    return loops.run({ name: "sampling of the traffic", isExact: true, round }, signal);
  }

  async #sample(atMs: number): Promise<void> {
    const before = this.#last;
    // The proxy's own loop reports why it does not answer.
    this.#last = await this.#proxy.traffic().catch(() => undefined);
    if (before === undefined) return;
    const services = [...(this.#last ?? [])].flatMap(([name, now]) => {
      const sample = compare(now, before.get(name));
      return sample.requests + sample.errors + (sample.answered ?? 0) === 0 ? [] : [[name, sample] as const];
    });
    this.#samples = [
      ...this.#samples.filter((one) => Math.abs(atMs - one.atMs) <= KEPT_MS),
      ...(services.length === 0 ? [] : [{ atMs, services: Object.fromEntries(services) }]),
    ];
  }

  after(afterMs: number): TrafficEntity {
    return { stepMs: TRAFFIC_STEP_MS, samples: this.#samples.filter(({ atMs }) => atMs > afterMs) };
  }

  /** Returns the clients and paths of a service's latest failures. */
  listFailures(service: string): readonly Failure[] {
    return this.#last?.get(service)?.failures ?? [];
  }

  /** Returns the last sample in the text format of Prometheus. */
  metrics(): string {
    const used = [...(this.#last ?? [])].filter(([, { requests }]) => requests > 0);
    const counter = (name: string, help: string, count: (traffic: Traffic) => number) =>
      formatMetric(
        `fleet_service_${name}_total`,
        "counter",
        help,
        used.map(([service, traffic]) => ["", formatLabels({ service }), count(traffic)]),
      );
    return [
      counter(
        "requests",
        "HTTP requests and TCP connections that entered the proxy of this machine.",
        (one) => one.requests,
      ),
      counter(
        "errors",
        "Those with a status of 500 or more, that reached no replica, or whose clients gave up after waiting.",
        ({ failed, abandoned }) => failed + abandoned,
      ),
      gauge(
        "fleet_service_response_time_seconds",
        "Moving average of the time until the headers of a response.",
        used.map(([service, { latencyMs }]) => [{ service }, latencyMs && latencyMs / 1_000]),
      ),
    ].join("");
  }
}
