import type { Finding } from "@keelson/fleet/internal";
import type { ServiceView } from "@keelson/service-records/core";
import type { ServiceRecord } from "@keelson/service-records/schemas";
import { SURGE, specsOf } from "@keelson/service-records/schemas";
import { listHolding } from "../../backups/core/queue.ts";
import { listTouching, readVolumes } from "../../backups/core/usage.ts";
import { instancesOf } from "../../core/units.ts";
import { isFaulty } from "../../replicas/core/health/report.ts";
import type { Replica } from "../../replicas/core/rollout/model.ts";
import { conditionOf, observe, readCurrentState } from "../../replicas/core/rollout/observe.ts";
import { positionsOf } from "../../replicas/core/rollout/replace.ts";

/** Longer than a single crash stays visible in the state of a replica. */
const AFTER_MS = 20_000;
/** An unhealthy replica has already failed several checks. */
const UNHEALTHY_MS = 10_000;
/** Time for which a drain excuses a replica that cannot move. */
const DRAIN_MS = 900_000;
/** Time for which a replica may be too busy to answer its checks, while none of its clients gives up. */
const BUSY_MS = 900_000;
/** Longest time for which a slow start excuses a service that has no ready replica. */
const OUTAGE_MS = 120_000;

/** Returns the finding of a service that lacks ready replicas, or whose replicas keep crashing. */
export function assessReplicas(view: ServiceView, record: ServiceRecord): Finding[] {
  const { name, phase, wanted, good, requested } = record;
  if (wanted.runtime.isJob || specsOf(record).length === 0) return [];
  if (areAllReady(view, name)) return [];
  const seen = observe(view, record);
  const count = positionsOf(seen).length;
  const ready = seen.replicas.filter(({ condition }) => condition === "ready").length;
  const isUnderway = phase === "deploying" || phase === "reverting";
  // The controller judges the replicas of a new revision, and fails the deploy if they do not become ready.
  const judged = seen.replicas.filter(
    ({ index, revision }) => index !== SURGE && !(isUnderway && revision === requested && revision !== good?.revision),
  );
  const suspects = judged.flatMap((replica) => {
    const crash = replica.report?.lastExit ?? replica.report?.recurringExit;
    if (crash !== undefined) return { replica, crash, graceMs: 0 };
    // Its copy stands in for it, but its own clients may never leave.
    if (replica.report?.needsCopy === true && ready >= count) return { replica, crash, graceMs: BUSY_MS };
    if (replica.condition === "ready" || ready >= count) return [];
    return { replica, crash, graceMs: chooseGraceMs(view, record, replica, ready === 0) };
  });
  const [worst] = suspects.sort((a, b) => a.graceMs - b.graceMs || Number(!a.crash) - Number(!b.crash));
  if (worst === undefined) return [];
  const { replica, crash, graceMs } = worst;
  const [type, cause] = explain(view, name, replica, crash);
  const isServing = ready > 0 || replica.report?.isBusy === true;
  const state = isServing ? `${Math.min(ready, count)} of ${count} replicas are ready` : "it is down";
  // The failure of a service's first deploy is a problem of its own, and there was never anything to lose.
  const isNew = good === undefined && (phase === "failed" || phase === "paused");
  return [
    {
      kind: "service",
      name,
      machineId: findHome(view, replica),
      type: type ?? (ready === 0 ? "ServiceDown" : "ServiceDegraded"),
      group: "replicas",
      severity: Number.isFinite(graceMs) && !isNew ? "problem" : "notice",
      message: `${state}, ${ready < count ? "because" : "but"} ${cause}`,
      afterMs: type === undefined && graceMs === 0 ? UNHEALTHY_MS : AFTER_MS,
      graceMs,
    },
  ];
}

/** While the cluster changes, every machine assesses every service every few seconds, so the usual case must be cheap. */
function areAllReady(view: ServiceView, service: string): boolean {
  for (const unit of instancesOf(view, service)) {
    const state = readCurrentState(view, unit);
    if (conditionOf(unit, state) !== "ready" || (state?.lastExit ?? state?.recurringExit) !== undefined) return false;
  }
  return true;
}

/** Reports whether a service has no ready replica. */
export const isDown = (view: ServiceView, service: string): boolean =>
  ![...instancesOf(view, service)].some((unit) => conditionOf(unit, readCurrentState(view, unit)) === "ready");

const findHome = ({ fleet }: ServiceView, { unit, machineId, boundTo }: Replica) =>
  machineId ?? boundTo ?? fleet.pin(unit)?.machineId;

/** Returns the time for which it is normal that a replica is not ready. */
function chooseGraceMs(view: ServiceView, { wanted }: ServiceRecord, replica: Replica, isLast: boolean): number {
  const { unit, condition, failure, hasVolumes, report } = replica;
  const isPaused =
    hasVolumes &&
    listHolding(view).some(({ volumes }) => listTouching(view, readVolumes(view, volumes)).includes(unit));
  if (isPaused && !isFaulty(report)) return Number.POSITIVE_INFINITY;
  if (report?.isBusy === true) return BUSY_MS;
  const home = findHome(view, replica);
  const candidates = home === undefined ? view.machinesFor(wanted) : [home];
  if (candidates.some((id) => Object.values(view.fleet.cordonsOf(id)).includes("drain"))) return DRAIN_MS;
  const isBroken =
    failure !== undefined ||
    condition === "unschedulable" ||
    isFaulty(report) ||
    view.fleet.unit(unit)?.desired !== "launched";
  return isBroken ? 0 : Math.min(wanted.settings.timeoutMs, isLast ? OUTAGE_MS : DRAIN_MS);
}

function explain(
  view: ServiceView,
  service: string,
  replica: Replica,
  crash: string | undefined,
): [type: string | undefined, cause: string] {
  const { unit, machineId, condition, report = {} } = replica;
  const subject = unit.replace(/\.service$/, "") + (machineId === undefined ? "" : ` on ${view.nameOf(machineId)}`);
  const reason = replica.reason?.replaceAll(/\b[0-9a-f]{32}\b/g, (id) => view.nameOf(id)).slice(0, 300);
  const advice = `(see: fleetctl journal ${service})`;
  if (report.recurringExit !== undefined && report.isCrashLooping !== true && condition === "ready")
    return ["RepeatedCrashes", `${subject} crashes every few minutes, and last ${crash} ${advice}`];
  if (crash !== undefined) return ["CrashLooping", `${subject} ${crash} ${advice}`];
  if (report.isBusy === true) return [undefined, `${subject} is too busy to answer its health check ${advice}`];
  if (condition === "unschedulable")
    return ["Unschedulable", `no machine can run ${subject}: ${reason} (see: fleetctl why ${service})`];
  return [
    undefined,
    `${subject} is not ready${reason === undefined ? "" : `: ${reason}`} (see: fleetctl status ${service})`,
  ];
}
