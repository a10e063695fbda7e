import type { Finding, MachineFinding } from "@keelson/fleet/internal";
import type { Parts } from "@keelson/service-records";
import { parseReplicaUnit } from "@keelson/service-records/schemas";
import type { HealthWatch } from "../../agent/health-watch.ts";
import { readSituation } from "../../backups/situation.ts";
import type { TrafficLog } from "../traffic-log.ts";
import { listClusterFindings } from "./cluster.ts";
import { isDown } from "./replicas.ts";
import { describeErrors, ERROR_WINDOW_MS, findFailingServices, findOverloadedServices } from "./traffic.ts";

/** What services add to the list of conditions. */
export class ServiceConditions {
  readonly #parts: Parts;
  readonly #traffic: TrafficLog;
  readonly #health: Pick<HealthWatch, "listPiledUp">;
  /** By service: the time before which its errors are ignored. They came from another revision, or the service was already listed as down. */
  #excusedMs = new Map<string, number>();

  constructor(parts: Parts, traffic: TrafficLog, health: Pick<HealthWatch, "listPiledUp">) {
    this.#parts = parts;
    this.#traffic = traffic;
    this.#health = health;
  }

  listOfCluster(): Finding[] {
    const findings = listClusterFindings(readSituation(this.#parts));
    const { view, clock } = this.#parts;
    const nowMs = clock.wallMs();
    this.#excusedMs = new Map([...this.#excusedMs].filter(([, atMs]) => Math.abs(nowMs - atMs) < ERROR_WINDOW_MS));
    const down = new Set(
      findings.flatMap(({ group, name }) => (group === "replicas" && isDown(view, name) ? name : [])),
    );
    for (const [name, { phase, wanted, isStopped }] of view.all("service")) {
      const isPlanned = phase === "deploying" || phase === "reverting" || wanted.settings.replicas === 0;
      if (isPlanned || isStopped || down.has(name)) this.#excusedMs.set(name, nowMs);
    }
    return findings;
  }

  listOfMachine(): MachineFinding[] {
    const { view, clock, machineId } = this.#parts;
    const startMs = clock.wallMs() - ERROR_WINDOW_MS;
    const isRelevant = (name: string, atMs: number) =>
      view.get("service", name) !== undefined && atMs > Math.max(startMs, this.#excusedMs.get(name) ?? 0);
    const traffic = this.#traffic.after(startMs);
    const findings = [
      ...findOverloadedServices(traffic, clock.wallMs()).filter(({ detail = "" }) => view.get("service", detail)),
      ...this.#health.listPiledUp().flatMap((unit) => {
        const service = parseReplicaUnit(unit)?.service ?? "";
        const problem = `requests pile up at ${unit.replace(/\.service$/, "")}, which has answered none for minutes`;
        return isDown(view, service) ? [] : describeErrors(service, problem);
      }),
      ...findFailingServices(traffic, (name) => this.#traffic.listFailures(name), isRelevant),
    ];
    const { problem } = view.get("proxy", machineId) ?? {};
    if (problem !== undefined)
      findings.push({
        type: "ProxyFailing",
        severity: "problem",
        message: `its proxy has a problem: ${problem}`,
        afterMs: 15_000,
      });
    return findings;
  }
}
