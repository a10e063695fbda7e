// The list of conditions as metrics and as events.
import { gauge } from "../cluster-metrics.ts";
import { type HealthCondition, identifyCondition, isProblem } from "../core/conditions.ts";
import type { Fact } from "../core/events.ts";

/** These already have events of their own. */
const RECORDED_ELSEWHERE = new Set(["DeployFailed", "DeployPaused", "JobFailed"]);

export function formatConditionMetrics(conditions: readonly HealthCondition[]): string {
  return gauge(
    "fleet_condition",
    "1 for each problem, and 0 for each notice.",
    conditions.map((one) => [
      { kind: one.kind, name: one.name, type: one.type, detail: one.detail ?? "" },
      isProblem(one),
    ]),
  );
}

/** Returns a fact for each problem, so that its beginning and its end are events. */
export function listConditionFacts(conditions: readonly HealthCondition[]): Fact[] {
  return conditions
    .filter((one) => isProblem(one) && !RECORDED_ELSEWHERE.has(one.type))
    .map((one) => ({
      id: identifyCondition(one),
      kind: one.kind,
      name: one.name,
      machineId: one.machineId,
      reason: one.type,
      message: `has a problem: ${one.message}`,
      isWarning: true,
      end: {
        reason: "Resolved",
        message: `no longer has the problem ${one.type}${one.kind === "machine" && one.detail ? ` (${one.detail})` : ""}`,
        isWarning: false,
      },
    }));
}
