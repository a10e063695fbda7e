import type { ServiceView } from "@keelson/service-records/core";
import type { Ejection } from "@keelson/service-records/schemas";
import { parseReplicaUnit } from "@keelson/service-records/schemas";
import type { UnitName } from "@keelson/types";
import type { Observation } from "../rollout/model.ts";
import { CONFIRM_MS, describeExcess, findExcess } from "./compare.ts";
import { isSameReplica, type PublishedReport } from "./reports.ts";

/** Each further ejection of a replica lasts twice as long, up to the maximum. */
const [EJECTION_MS, EJECTION_MAX_MS] = [30_000, 300_000];
/** Time after the start of an ejection at which it is forgotten. */
const MEMORY_MS = 3 * EJECTION_MAX_MS;

export function isEjected(view: ServiceView, name: UnitName): boolean {
  const { replicas = [] } = view.get("ejection", parseReplicaUnit(name)?.service ?? "") ?? {};
  return replicas.some(({ unit, machineId }) => unit === name && machineId === view.fleet.unit(name)?.target);
}

const identify = ({ unit, machineId, revision }: Ejection | PublishedReport): string =>
  `${unit} ${machineId} ${revision}`;

/** Decides which replicas of one service are ejected. It keeps only timers, which the next controller starts again. */
export class OutlierDetector {
  #suspectedSince = new Map<string, number>();
  readonly #history = new Map<string, { readonly startMs: number; readonly durationMs: number }>();

  /** Returns the ejections that should be stored, given those that are. */
  step(
    { record, replicas }: Observation,
    reports: readonly PublishedReport[],
    stored: readonly Ejection[],
    nowMs: number,
  ): Ejection[] {
    for (const [key, { startMs }] of this.#history) if (nowMs - startMs > MEMORY_MS) this.#history.delete(key);
    const { phase, wanted, good } = record;
    const ready = replicas.filter(({ condition }) => condition === "ready");
    const limit = wanted.settings.ejectOutliers === false ? 0 : Math.floor(ready.length / 2);
    const isReady = (one: Ejection | PublishedReport) => ready.some((replica) => isSameReplica(replica, one));
    // The ejection of a new replica would hide the evidence against its revision.
    const isOnTrial = ({ revision }: Ejection | PublishedReport) =>
      phase === "deploying" && revision !== good?.revision;
    const ejected = stored
      .filter((one) => isReady(one) && !isOnTrial(one) && !this.#hasExpired(one, nowMs))
      .slice(0, limit);

    const serving = reports.filter((one) => isReady(one) && !stored.some((other) => isSameReplica(one, other)));
    const before = this.#suspectedSince;
    this.#suspectedSince = new Map();
    for (const report of serving.filter((one) => one.isAlarming && !isOnTrial(one))) {
      const excess = findExcess(
        [report],
        serving.filter((one) => one !== report),
      );
      if (excess === undefined) continue;
      const [key, { unit, machineId, revision }] = [identify(report), report];
      const sinceMs = this.#suspectedSince.getOrInsert(key, before.get(key) ?? nowMs);
      if (nowMs - sinceMs < CONFIRM_MS || !excess.isOngoing || ejected.length >= limit) continue;
      const durationMs = Math.min(EJECTION_MAX_MS, 2 * (this.#history.get(key)?.durationMs ?? EJECTION_MS / 2));
      this.#history.set(key, { startMs: nowMs, durationMs });
      ejected.push({ unit, machineId, revision, durationMs, reason: describeExcess(excess, "the other replicas") });
    }
    return ejected;
  }

  #hasExpired(ejection: Ejection, nowMs: number): boolean {
    const { durationMs } = ejection;
    return nowMs - this.#history.getOrInsert(identify(ejection), { startMs: nowMs, durationMs }).startMs >= durationMs;
  }
}
