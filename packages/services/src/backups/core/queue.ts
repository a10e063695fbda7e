// The queue of operations, and what it means for the units.

import type { ServiceView } from "@keelson/service-records/core";
import { listOpen } from "@keelson/service-records/core";
import type { OperationRecord, Phase, VolumeRecord } from "@keelson/service-records/schemas";
import { parseReplicaUnit, replicaUnit } from "@keelson/service-records/schemas";
import type { MachineId, UnitName } from "@keelson/types";
import { instancesOf } from "../../core/units.ts";
import { isHeld } from "./holds.ts";
import type { Situation } from "./transaction.ts";
import { formatName, formatUnit, listUsers, readVolumes } from "./usage.ts";

export type Order = Pick<OperationRecord, "kind" | "cause"> & {
  readonly volumes: readonly VolumeRecord[];
  readonly request?: OperationRecord["request"];
};

/** Returns the names of some volumes, or more briefly the unit whose volumes they all are. */
function nameSubject(view: ServiceView, volumes: readonly VolumeRecord[]): string {
  const [first = [], ...others] = volumes.map((volume) => listUsers(view, volume));
  const owner = others.length === 0 ? undefined : first.find((unit) => others.every((users) => users.includes(unit)));
  return owner === undefined ? volumes.map(formatName).sort().join(", ") : formatUnit(owner);
}

export function createOperation(
  { view, nowMs, createId }: Situation,
  { kind, cause, volumes, request = {} }: Order,
): OperationRecord {
  return {
    id: createId(),
    number:
      1 +
      Math.max(
        0,
        ...view
          .all("operation")
          .values()
          .map(({ number }) => number),
      ),
    kind,
    cause,
    subject: nameSubject(view, volumes) || (kind === "state" ? "cluster state" : "backups"),
    createdMs: nowMs,
    volumes: volumes.map(({ id }) => id).sort(),
    request,
  };
}

/** Returns the current phase of a running operation. */
export const readPhase = ({ plan, end }: OperationRecord): Phase | undefined =>
  end === undefined ? plan?.phases[0] : undefined;

/** Reports whether an operation has not changed a volume yet. */
export function canCancel(operation: OperationRecord): boolean {
  const phase = readPhase(operation) ?? "";
  if (phase === "restore" && operation.plan?.cleared !== undefined) return false;
  return operation.end === undefined && !["clear", "install", "start", "remove", "set-aside"].includes(phase);
}

/** Reports whether an operation keeps its units stopped. A restore in place does so from the phase `stop` until the new data is there. */
function isStopping(operation: OperationRecord): boolean {
  const [phase, { plan }] = [readPhase(operation), operation];
  if (phase === undefined || plan?.cleared === undefined) return phase === "stop";
  return !plan.phases.includes("wait") && plan.phases.includes("restore");
}

/** Reports whether an operation only serves a client from now on. That may take hours, and needs neither the volumes nor new backups of them. */
export const isDetached = (operation: OperationRecord): boolean =>
  operation.request.session === "browse" || readPhase(operation) === "exec";

/** Returns the open operations that occupy their volumes. */
export const listHolding = (view: ServiceView): OperationRecord[] => listOpen(view).filter((one) => !isDetached(one));

/**
 * Returns what an operation needs for itself. Operations without volumes all use the repository of the cluster's state. A restore test, or the copying
 * before a switch, can take hours while the service keeps writing. So neither keeps a log volume from getting new backups.
 */
export function listLocks(operation: OperationRecord): string[] {
  const { kind, volumes, request, plan } = operation;
  if (isDetached(operation)) return [];
  if (volumes.length === 0) return ["cluster"];
  const isPreparing =
    ["move", "restore", "import", "undo"].includes(kind) &&
    !request.isInPlace &&
    (plan?.phases.includes("wait") ?? true);
  const allowsLogs = kind === "test" || isPreparing;
  return volumes.flatMap((id) => [...(request.isLog ? [] : [id]), ...(allowsLogs ? [] : [`${id} additions`])]);
}

export function conflicts(a: OperationRecord, b: OperationRecord): boolean {
  const locks = listLocks(a);
  return a.id !== b.id && listLocks(b).some((lock) => locks.includes(lock));
}

/** Returns the operation for which a queued one waits. */
export function findPredecessor(view: ServiceView, operation: OperationRecord): OperationRecord | undefined {
  return listOpen(view).find(
    (other) =>
      operation.request.after?.includes(other.id) === true ||
      (conflicts(operation, other) &&
        (other.plan !== undefined || (other.number < operation.number && other.request.after === undefined))),
  );
}

/** Returns the paths on which no unit of a machine may run at the moment, and the further units that are stopped with their users. */
export function listPauses(view: ServiceView, machineId: MachineId): { paths: string[]; units: UnitName[] } {
  const stopping = listOpen(view).filter((operation) => {
    const [phase, { plan, request }] = [readPhase(operation), operation];
    return (
      plan?.sourceId === machineId && (isStopping(operation) || (phase === "remove" && request.scope !== "old-copies"))
    );
  });
  const outdated = [...view.all("volume").values()].filter(
    (volume) =>
      (volume.machineId === machineId && (volume.incoming !== undefined || volume.isLost === true)) ||
      volume.oldCopies.some((copy) => copy.machineId === machineId && copy.isInPlace),
  );
  return {
    paths: [...outdated, ...stopping.flatMap(({ volumes }) => readVolumes(view, volumes))].map(({ path }) => path),
    units: [...stopping.flatMap(({ plan }) => plan?.units ?? []), ...listWaitingUnits(view)],
  };
}

/** Returns the replicas that a recovery keeps from running until their databases are back. */
export function listWaitingUnits(view: ServiceView): UnitName[] {
  const services = view.single("backup")?.recovery?.waiting ?? [];
  return services.flatMap((service) => Array.from(instancesOf(view, service), ({ name }) => name));
}

/** Returns the units that a move is about to bring to a machine. */
export function listArrivals(view: ServiceView, machineId: MachineId): UnitName[] {
  return listOpen(view)
    .flatMap(({ kind, plan }) => (kind === "move" && plan?.targetId === machineId && plan.units) || [])
    .filter((unit) => view.fleet.unit(unit)?.target !== machineId);
}

/** Reports whether the deployment controller must leave a service alone, because it waits for a backup or is stopped for an operation. */
export function isWaitingForVolumes(view: ServiceView, service: string): boolean {
  const record = view.get("service", service);
  if (record?.phase === "deploying" && record.backup?.isPending === true) return true;
  if (record && record.phase !== "destroying" && isHeld(view, record.wanted.runtime.project, service)) return true;
  if (record?.wanted.hasVolumes === false && view.fleet.pin(replicaUnit(service, 1)) === undefined) return false;
  return listOpen(view).some(
    (operation) =>
      (isStopping(operation) || readPhase(operation) === "install") &&
      operation.plan?.units?.some((unit) => parseReplicaUnit(unit)?.service === service),
  );
}
