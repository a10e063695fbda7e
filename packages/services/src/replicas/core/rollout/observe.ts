import type { StateRecord, UnitRecord } from "@keelson/fleet";
import { isMovableReplica, lastChangeOf, type Misplaced, reservedBy, shortage } from "@keelson/fleet/internal";
import type { ServiceView } from "@keelson/service-records/core";
import { replicaInfo } from "@keelson/service-records/core";
import type { ServiceRecord, Spec } from "@keelson/service-records/schemas";
import { parseReplicaUnit, replicaUnit, SURGE } from "@keelson/service-records/schemas";
import { unnamedVolumeTarget } from "@keelson/unit";
import { leavesVolume } from "../../../core/progress.ts";
import { isEnding, listEndingDependents } from "../../../core/stop-order.ts";
import { instancesOf } from "../../../core/units.ts";
import { listVolumes } from "../../../data/core/volumes.ts";
import { readReports } from "../error-rates/reports.ts";
import { compareRevisions, isCanaryDoubtful } from "../error-rates/revisions.ts";
import { isReady } from "../health/report.ts";
import { failsOpen } from "../health-check.ts";
import { mayHaveStandIn } from "../repair/handover.ts";
import type { Observation, Replica } from "./model.ts";
import { isSettled } from "./model.ts";
import { countRoomForSpares } from "./spares.ts";

/** Returns what the machine of a unit reports about its present unit file. A worker may write a state for any unit, so no other machine counts. */
export function readCurrentState({ fleet }: ServiceView, unit: UnitRecord | undefined): StateRecord | undefined {
  const state = unit && fleet.states(unit.name).get(unit.target ?? "");
  return state?.hash === unit?.hash && state?.machineId === unit?.target ? state : undefined;
}

/** Reads the state of a service. A `misplaced` replica moves only while all are ready. */
export function observe(view: ServiceView, record: ServiceRecord, misplaced?: Misplaced): Observation {
  const { fleet } = view;
  const { name, wanted, takeover } = record;
  const replicas: Replica[] = [];
  for (const unit of instancesOf(view, name)) {
    const index = parseReplicaUnit(unit.name)?.index;
    const isOurs =
      unit.requirements.service !== undefined || takeover.some((one) => one.unit === unit.name && one.isInPlace);
    if (index !== undefined && isOurs) replicas.push(replicaOf(view, unit, index, wanted));
  }
  const stopping: string[] = [];
  for (const { name: unit } of fleet.statesAfter(`${name}@`)) {
    if (!unit.startsWith(`${name}@`)) break;
    if (fleet.unit(unit) === undefined) stopping.push(unit);
  }
  const predecessors = takeover.flatMap(({ unit, machineId, isInPlace }) => {
    const desired = isInPlace ? undefined : fleet.unit(unit)?.desired;
    // A missing state proves nothing while its machine reports none at all.
    const isReporting = machineId === undefined || view.get("proxy", machineId) !== undefined;
    return desired === undefined
      ? []
      : { unit, desired, isStopped: desired === "inactive" && fleet.states(unit).size === 0 && isReporting };
  });
  const dependencies = record.after.flatMap((other) => {
    const phase = view.get("service", other)?.phase ?? "deployed";
    if (phase === "deployed")
      return isInitializing(view, other) ? { name: other, hasFailed: false, hasStarted: true } : [];
    const hasStarted = phase === "deploying" && record.afterStart?.includes(other) === true && isRunning(view, other);
    return { name: other, hasFailed: phase !== "deploying", hasStarted };
  });
  const isCalm =
    isSettled(record.phase) &&
    replicas.every((one) => one.index === SURGE || (one.condition === "ready" && !one.mustMove));
  const move = isCalm ? misplaced : undefined;
  return {
    record,
    replicas: replicas
      .map((one) => (one.unit === move?.unit ? { ...one, mustMove: true } : one))
      .sort((a, b) => a.index - b.index),
    isProjectStarting: record.phase === "deploying" && record.mayExit === true && isProjectStarting(view, record),
    // A surge replica would serve from an empty volume, or run a task once more.
    maySurge:
      !leavesVolume(record.good, record.wanted) &&
      move?.hasRoomForSurge !== false &&
      !replicas.some(
        ({ unit, index, endStatus }) => hasUnnamedVolumes(fleet.unit(unit)) || (endStatus === 0 && index !== SURGE),
      ),
    isStillNeeded:
      isEnding(record) &&
      replicas.length > 0 &&
      listEndingDependents(view, record).some((one) => hasReplicas(view, one.name)),
    spares: countRoomForSpares(view, record),
    isDoubtful: record.phase === "deploying" && isCanaryDoubtful(record, readReports(view).get(name)),
    errorRate:
      record.phase === "deploying" ? compareRevisions(record, replicas, readReports(view).get(name)) : undefined,
    stopping,
    predecessors,
    machines:
      wanted.runtime.isGlobal || move !== undefined || replicas.some(({ mustMove }) => mustMove)
        ? view.machinesFor(wanted)
        : [],
    dependency:
      dependencies.find(({ hasFailed }) => hasFailed) ??
      dependencies.find(({ hasStarted }) => !hasStarted) ??
      dependencies[0],
  };
}

/** Also counts replicas that have been removed, until their machines have stopped them. */
function hasReplicas(view: ServiceView, service: string): boolean {
  const [[unit], [state]] = [instancesOf(view, service), view.fleet.statesAfter(`${service}@`)];
  return unit !== undefined || state?.name.startsWith(`${service}@`) === true;
}

/** Reports whether the program of a service runs, whether it is ready or not. */
function isRunning(view: ServiceView, service: string): boolean {
  return [...instancesOf(view, service)].some(
    ({ name, target = "", requirements }) =>
      !requirements.isRun && ["start", "running"].includes(view.fleet.states(name).get(target)?.subState ?? ""),
  );
}

/**
 * Reports whether a server passes its health check, but listens on no port yet. The images of databases first run a temporary server on a Unix socket,
 * which passes a check such as `pg_isready`. Docker rarely meets that server, because its first check comes only after a whole interval.
 */
function isInitializing(view: ServiceView, service: string): boolean {
  const record = view.get("service", service);
  const image = record?.history.find(({ revision }) => revision === record.wanted.revision)?.imageConfig;
  if (record?.wanted.hasHealthCheck !== true || (image?.ports ?? []).length === 0) return false;
  return [...instancesOf(view, service)].some(({ name, target = "" }) => {
    const state = view.fleet.states(name).get(target);
    return state?.subState === "running" && state.openPorts?.length === 0;
  });
}

/** Reports whether a service may be a setup task that has not completed yet: it is allowed to, and listens on no port. It counts as ready from its start. */
function isSettingUp(view: ServiceView, service: string): boolean {
  const isTask = ({ name: unit, target = "", options }: UnitRecord) =>
    options.some(({ name, value }) => name === "RemainAfterExit" && value === "yes") &&
    (view.fleet.states(unit).get(target)?.openPorts ?? []).length === 0;
  return [...instancesOf(view, service)].some(isTask) && isRunning(view, service);
}

function isProjectStarting(view: ServiceView, own: ServiceRecord): boolean {
  // `after` is emptied before the first replica starts.
  if (own.afterStart?.some((other) => isSettingUp(view, other))) return true;
  return view
    .all("service")
    .values()
    .some(({ name, phase, wanted }) => {
      if (name === own.name || phase !== "deploying" || wanted.runtime.project !== own.wanted.runtime.project)
        return false;
      return [...instancesOf(view, name)].some((unit) =>
        ["starting", "draining"].includes(view.fleet.states(unit.name).get(unit.target ?? "")?.health ?? ""),
      );
    });
}

function replicaOf(view: ServiceView, unit: UnitRecord, index: number, wanted: Spec): Replica {
  const { fleet } = view;
  const { name, target, requirements } = unit;
  const state = target === undefined ? undefined : fleet.states(name).get(target);
  const problem = (state?.refusedHash ?? state?.hash) === unit.hash ? state?.problem : undefined;
  const current = readCurrentState(view, unit);
  const failure = problem === undefined ? current?.lastExit : `was refused: ${problem}`;
  const condition = conditionOf(unit, state);
  const stopped = unit.desired === "launched" ? undefined : `it is stopped (see: fleetctl start ${name})`;
  return {
    unit: name,
    index,
    revision: replicaInfo(unit.options)?.revision ?? 0,
    machineId: target,
    boundTo: requirements.machineId,
    condition,
    // Without a surge replica, protecting the stand-in could block the deploy that repairs the service.
    hasStandIn: (wanted.noSurge === undefined || wanted.runtime.isGlobal) && mayHaveStandIn(fleet, unit),
    isFailingOpen:
      wanted.noSurge === undefined && failsOpen(view.get("service", requirements.service ?? "")) && current?.isFallback,
    reason: condition === "ready" ? undefined : (stopped ?? unit.why ?? failure ?? state?.healthReason),
    failure,
    report: current,
    endStatus: current && readEndStatus(current),
    publishesPorts: requirements.ports !== undefined,
    mustMove:
      target !== undefined &&
      isMovableReplica(requirements) &&
      Object.values(fleet.cordonsOf(target)).includes("drain"),
    hasVolumes: requirements.volumes !== undefined,
    hasUnpinnedData: hasUnpinnedData(view, unit, wanted),
    mayHaveWritten:
      (condition !== "ready" || failure !== undefined) && problem === undefined && mayHaveWritten(fleet, unit, state),
    lack: lackOf(fleet, unit, wanted),
    changedAt: lastChangeOf(unit),
  };
}

function hasUnpinnedData({ fleet }: ServiceView, unit: UnitRecord, { writes = [] }: Spec): boolean {
  const { service, volumes } = unit.requirements;
  if (service === undefined || volumes !== undefined || writes.length === 0) return false;
  const isWanted = (path: string) => writes.includes(path);
  // The service has to join another one that keeps such a volume on its machine.
  const foreign = [...fleet.pins()].filter(([other]) => parseReplicaUnit(other)?.service !== service);
  if (foreign.some(([, pin]) => pin.machineId !== unit.target && pin.volumes.some(isWanted))) return false;
  return listVolumes(unit.options, replicaUnit(service, 1)).some(({ path }) => isWanted(path));
}

function readEndStatus({ end, exitCode }: StateRecord): number | undefined {
  if (end === undefined) return undefined;
  return end === "completed" ? 0 : Math.max(1, Math.min(255, Math.trunc(exitCode ?? 1)));
}

const hasUnnamedVolumes = (unit: UnitRecord | undefined): boolean =>
  unit?.requirements.volumes?.some((path) => unnamedVolumeTarget(path) !== undefined) === true;

function mayHaveWritten(fleet: ServiceView["fleet"], unit: UnitRecord, state: StateRecord | undefined): boolean {
  if (!hasUnnamedVolumes(unit) && !listVolumes(unit.options, unit.name).some(({ isWritable }) => isWritable))
    return false;
  if (state !== undefined) return state.hash === unit.hash && state.isLaunched;
  // Nobody knows what happened before its machine went offline or was drained.
  const home = unit.target ?? fleet.pin(unit.name)?.machineId;
  if (home === undefined) return false;
  return (
    unit.target !== undefined ||
    fleet.machine(home) === undefined ||
    Object.values(fleet.cordonsOf(home)).includes("drain")
  );
}

/** All replicas on a machine grow, so those with lower numbers count with the wanted reservation. */
function lackOf(fleet: ServiceView["fleet"], unit: UnitRecord, { reserve, revision }: Spec): string | undefined {
  const machine = reserve && fleet.machine(unit.target ?? "")?.record;
  if (machine === undefined || replicaInfo(unit.options)?.revision === revision) return undefined;
  const others = [...fleet.unitsFor(machine.id)].flatMap(({ name, requirements }) => {
    const isGrowing = requirements.service === unit.requirements.service && name < unit.name;
    return name === unit.name ? [] : { requirements: isGrowing ? { ...requirements, reserve } : requirements };
  });
  return shortage(reserve, reservedBy(others), machine.capacity);
}

export function conditionOf(unit: UnitRecord, state: StateRecord | undefined): Replica["condition"] {
  if (unit.target === undefined) return unit.why === undefined ? "down" : "unschedulable";
  if (state === undefined) return "unknown";
  if (state.hash !== unit.hash || unit.desired !== "launched") return "down";
  if (unit.requirements.service === undefined) return state.activeState === "active" ? "ready" : "down";
  if (!isReady(state)) return "down";
  // After a revert the unit file may be the old one again, while the agent still acts on the new one.
  return state.observedRevision === lastChangeOf(unit) ? "ready" : "unknown";
}
