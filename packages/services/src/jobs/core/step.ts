import type { Run, ServiceRecord } from "@keelson/service-records/schemas";
import { RUN, replicaUnit } from "@keelson/service-records/schemas";
import { formatDuration } from "@keelson/types";
import type { Observation, Step, Timers } from "../../replicas/core/rollout/model.ts";
import { advance, settleStopped } from "../../replicas/core/rollout/states.ts";
import { act, destroy, hasWaitedEnough } from "../../replicas/core/rollout/step.ts";
import type { RunUnit } from "./observe.ts";
import { activeRun, findExpiryMs, updateRun, withRun } from "./runs.ts";
import { dueMsOf, nextTick } from "./schedule.ts";
import type { FindZone } from "./time-zone.ts";

/** Time for which a run waits for its start. A scheduled one outwaits the reboot of the machine with its volumes. */
const [START_MS, SCHEDULED_START_MS] = [60_000, 3_600_000];
/** A tick that was recorded this far in the future came from a wrong clock, and must not hold up the schedule. */
const SKEW_MS_MAX = 86_400_000;

/**
 * The controller of a job: returns its next writes. A pure function.
 *
 * A tick starts at most once: one write moves the tick ahead and adds the run, a run is claimed for one boot of one machine, and that machine
 * notes the start before it happens.
 */
export function stepJob(
  seen: Observation,
  unit: RunUnit | undefined,
  { idleMs }: Timers,
  nowMs: number,
  findZone: FindZone,
): Step {
  const { record, replicas, stopping, copyEndMs = Number.NEGATIVE_INFINITY } = seen;
  if (record.phase === "destroying") return destroy(seen);
  const run = activeRun(record);
  const stale = replicas.filter(({ index }) => run === undefined || index !== RUN || unit?.number !== run.number);
  if (stale.length > 0)
    return act(
      record,
      stale.map((one) => ({ do: "remove", unit: one.unit })),
    );
  if (run !== undefined) {
    // The original cluster has probably started a run that was waiting when it saved its state.
    const isForeign = run.claim === undefined && run.tickMs !== undefined && run.tickMs <= copyEndMs;
    const result = isForeign
      ? { failure: "was skipped, because the cluster was restored" }
      : resultOf(run, unit, idleMs);
    if (result !== undefined) return act(updateRun(record, { end: { ...result, atMs: nowMs } }));
    if (unit === undefined && stopping.length === 0)
      return act(record, [{ do: "put", unit: replicaUnit(record.name, RUN), revision: run.revision, run: run.number }]);
    const { machineId, bootId } = unit ?? {};
    if (run.claim === undefined && machineId !== undefined && bootId !== undefined)
      return act(updateRun(record, { claim: { machineId, bootId } }));
  }
  if (nowMs >= (findExpiryMs(record) ?? Number.POSITIVE_INFINITY))
    return act({ ...record, generation: record.generation + 1, phase: "destroying" });
  if (record.phase === "reverting")
    return act({
      ...advance(record, "complete"),
      tick: nextTick(record.wanted.settings.schedule, Math.max(nowMs, record.tick?.fromMs ?? 0), findZone),
    });
  if (record.isStopped) return act(settleStopped(record));
  if (hasWaitedEnough(seen, { idleMs })) return act({ ...record, after: [] });
  return act(record.phase === "deploying" ? deployJob(seen, nowMs) : takeTick(record, nowMs, copyEndMs, findZone));
}

function resultOf({ claim, cause }: Run, unit: RunUnit | undefined, idleMs: number): RunUnit["result"] {
  if (unit?.isStopped === true) return { failure: "was stopped" };
  if (claim !== undefined) {
    const isLost =
      unit?.machineId !== claim.machineId ||
      (unit.bootId === undefined ? unit.why !== undefined : unit.bootId !== claim.bootId);
    if (isLost) return { failure: "was lost with its machine" };
  }
  if (unit?.result !== undefined) return unit.result;
  const limitMs = cause === "schedule" && claim === undefined ? SCHEDULED_START_MS : START_MS;
  // Without a boot id nothing is known of a claimed run, until the engine gives up its machine.
  if (unit?.isRunning === true || idleMs < limitMs || (claim !== undefined && unit?.bootId === undefined))
    return undefined;
  return {
    failure: `did not start within ${formatDuration(limitMs)}${unit?.why === undefined ? "" : `: ${unit.why}`}`,
  };
}

/** Without a schedule, a revision is deployed when its one run has succeeded. A run of an earlier revision ends first. */
function deployJob({ record, dependency }: Observation, nowMs: number): ServiceRecord {
  if (dependency !== undefined)
    return dependency.hasFailed
      ? advance(record, "fail", { reason: `the deploy of ${dependency.name} has failed` })
      : record;
  const { revision, settings } = record.wanted;
  const hasRun = revision === record.good?.revision && record.good.settings.replicas > 0;
  if (settings.schedule !== undefined || settings.replicas === 0 || hasRun) return advance(record, "complete");
  if (activeRun(record) !== undefined) return record;
  const run = record.runs?.findLast((one) => one.revision === revision);
  if (run === undefined) return withRun({ ...record, after: [] }, { cause: "deploy", createdMs: nowMs });
  const reason = run.end?.failure;
  return reason === undefined
    ? advance(record, "complete")
    : advance(record, "fail", { reason, unit: replicaUnit(record.name, RUN), machineId: run.claim?.machineId });
}

/** The next tick is calculated from now, so missed ones become one run. A tick during a run, or until `copyEndMs`, is skipped. */
function takeTick(record: ServiceRecord, nowMs: number, copyEndMs: number, findZone: FindZone): ServiceRecord {
  const tickMs = dueMsOf(record);
  const isSkewed = (record.tick?.fromMs ?? 0) > nowMs + SKEW_MS_MAX;
  if (tickMs === undefined || (nowMs < tickMs && !isSkewed)) return record;
  if (tickMs <= copyEndMs)
    return { ...record, tick: nextTick(record.wanted.settings.schedule, Math.min(nowMs, copyEndMs), findZone) };
  const [next, run] = [
    { ...record, tick: nextTick(record.wanted.settings.schedule, nowMs, findZone) },
    activeRun(record),
  ];
  if (isSkewed) return next;
  return run === undefined
    ? withRun(next, { cause: "schedule", createdMs: nowMs, tickMs })
    : updateRun(next, { skipped: (run.skipped ?? 0) + 1 });
}
