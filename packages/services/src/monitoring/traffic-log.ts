import { gauge, type ServicesContext } from "@keelson/fleet/internal";
import type { Proxy, Traffic } from "@keelson/proxy";
import { formatLabels, formatMetric } from "@keelson/types/metrics";
import type { TrafficEntity } from "../api/entities.ts";
import { TRAFFIC_STEP_MS } from "./traffic-step.ts";

const KEPT_MS = 600_000;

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
      const old = before.get(name);
      // A reload resets the counters.
      const added =
        old === undefined || now.requests < old.requests
          ? now
          : { ...now, requests: now.requests - old.requests, errors: Math.max(0, now.errors - old.errors) };
      return added.requests + added.errors === 0 ? [] : [[name, added] as const];
    });
    this.#samples = [
      ...this.#samples.filter((one) => Math.abs(atMs - one.atMs) <= KEPT_MS),
      ...(services.length === 0 ? [] : [{ atMs, services: Object.fromEntries(services) }]),
    ];
  }

  after(afterMs: number): TrafficEntity {
    return { stepMs: TRAFFIC_STEP_MS, samples: this.#samples.filter(({ atMs }) => atMs > afterMs) };
  }

  /** Returns the last sample in the text format of Prometheus. */
  metrics(): string {
    const used = [...(this.#last ?? [])].filter(([, { requests }]) => requests > 0);
    const counter = (field: "requests" | "errors", help: string) =>
      formatMetric(
        `fleet_service_${field}_total`,
        "counter",
        help,
        used.map(([service, traffic]) => ["", formatLabels({ service }), traffic[field]]),
      );
    return [
      counter("requests", "HTTP requests and TCP connections that entered the proxy of this machine."),
      counter("errors", "Those with a status of 500 or more, or that reached no replica."),
      gauge(
        "fleet_service_response_time_seconds",
        "Moving average of the time until the headers of a response.",
        used.map(([service, { latencyMs }]) => [{ service }, latencyMs && latencyMs / 1_000]),
      ),
    ].join("");
  }
}
