import type { Finding, MachineFinding } from "@keelson/fleet/internal";
import type { Parts } from "@keelson/service-records";
import { readSituation } from "../../backups/situation.ts";
import type { TrafficLog } from "../traffic-log.ts";
import { findDependents, listClusterFindings } from "./cluster.ts";
import { CrashLog } from "./crash-log.ts";
import { ERROR_WINDOW_MS, findFailingServices } from "./traffic.ts";

/** What services add to the list of conditions. */
export class ServiceConditions {
  readonly #parts: Parts;
  readonly #traffic: TrafficLog;
  readonly #crashes: CrashLog;
  /** By service: the time before which its errors are ignored, because they had a known cause or came from another revision. */
  #excusedMs = new Map<string, number>();

  constructor(parts: Parts, traffic: TrafficLog) {
    this.#parts = parts;
    this.#traffic = traffic;
    this.#crashes = new CrashLog(parts.clock);
  }

  listOfCluster(): Finding[] {
    const findings = listClusterFindings(readSituation(this.#parts), this.#crashes);
    const { view, clock } = this.#parts;
    const nowMs = clock.wallMs();
    this.#excusedMs = new Map([...this.#excusedMs].filter(([, atMs]) => Math.abs(nowMs - atMs) < ERROR_WINDOW_MS));
    const ailing = findings.filter(({ group }) => group === "replicas");
    const explained = new Set([...ailing.map(({ name }) => name), ...findDependents(view, ailing)]);
    for (const [name, { phase, wanted, isStopped }] of view.all("service")) {
      const isPlanned = phase === "deploying" || phase === "reverting" || wanted.settings.replicas === 0;
      if (isPlanned || isStopped || explained.has(name)) this.#excusedMs.set(name, nowMs);
    }
    return findings;
  }

  listOfMachine(): MachineFinding[] {
    const { view, clock, machineId } = this.#parts;
    const isRelevant = (name: string, atMs: number) =>
      view.get("service", name) !== undefined && atMs > (this.#excusedMs.get(name) ?? 0);
    const findings = findFailingServices(this.#traffic.after(clock.wallMs() - ERROR_WINDOW_MS), isRelevant);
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
