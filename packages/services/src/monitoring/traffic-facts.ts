import type { Fact } from "@keelson/fleet/internal";
import type { ServiceView } from "@keelson/service-records/core";
import { formatDuration } from "@keelson/types";
import { instancesOf } from "../core/units.ts";
import { isReady } from "../replicas/core/health/report.ts";
import { failsOpen } from "../replicas/core/health-check.ts";

/** Returns the facts about ejected replicas, and about services that fail open. */
export function* listTrafficFacts(view: ServiceView): Iterable<Fact> {
  for (const { replicas } of view.all("ejection").values())
    for (const { unit, machineId, reason, durationMs } of replicas)
      yield {
        id: "ejection",
        kind: "unit",
        name: unit,
        machineId,
        reason: "Ejected",
        message: `on ${view.nameOf(machineId)} is ejected from the traffic for ${formatDuration(durationMs)}: it ${reason}`,
        isWarning: true,
        end: { reason: "EjectionEnded", message: "is no longer ejected", isWarning: false },
      };
  for (const [name, record] of view.all("service")) {
    const states = [...instancesOf(view, name)].flatMap((unit) => [...view.fleet.states(unit.name).values()]);
    const fallback = states.find(({ isFallback }) => isFallback === true);
    if (fallback === undefined || !failsOpen(record) || states.some(isReady)) continue;
    yield {
      id: "fail-open",
      kind: "service",
      name,
      reason: "FailingOpen",
      message: `has no healthy replica, so its unhealthy ones keep their traffic: ${fallback.healthReason ?? "their checks fail"}`,
      isWarning: true,
      end: { reason: "FailOpenEnded", message: "no longer sends traffic to unhealthy replicas", isWarning: false },
    };
  }
}
