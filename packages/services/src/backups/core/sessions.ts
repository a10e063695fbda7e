// A session lets a client look into a backup. It is an operation of the kind `test`, whose last phase serves that client.

import { requireFeature, type ServiceView } from "@keelson/service-records/core";
import type { OldCopy, OperationRecord, Plan, VolumeRecord } from "@keelson/service-records/schemas";
import { ServiceError } from "@keelson/service-records/schemas";
import type { MachineId } from "@keelson/types";
import { isOnline, listServers } from "./machines.ts";
import { chooseCopy } from "./old-copies.ts";
import { findSavedEntry, planSavedUnits } from "./saved-units.ts";
import { planRestores } from "./sources.ts";
import { formatUnit } from "./usage.ts";

/** @throws ServiceError */
export function planSession(view: ServiceView, operation: OperationRecord, volumes: readonly VolumeRecord[]): Plan {
  const { session, unit = "", machineId } = operation.request;
  const copy = chooseCopy(volumes, operation.request.backup);
  if (copy !== undefined) return planInCopy(view, operation, copy);
  // As in a restore, the copy in the cluster is preferred, because it is faster.
  const planOn = (id: MachineId) => planRestores(view, { ...operation, kind: "restore" }, volumes, id);
  const home = volumes.find((one) => !one.isLost && isOnline(view, one.machineId))?.machineId;
  const [server] = listServers(view);
  const targetId = session === "exec" ? (machineId ?? home ?? server) : server;
  if (targetId === undefined) throw new ServiceError("no server with the cluster key is online");
  if (!isOnline(view, targetId)) throw new ServiceError(`${view.nameOf(targetId)} is offline`);
  const plan = planOn(targetId);
  if (session === "browse") {
    // The server that has the repository, or can reach it, reads it in place.
    const source = plan.restores?.[0]?.source;
    return { ...(source && "serverId" in source ? planOn(source.serverId) : plan), phases: ["browse"] };
  }
  const savedUnits = planSavedUnits(view, plan, [unit]);
  if (savedUnits.length === 0 && view.fleet.unit(unit)?.target !== targetId)
    throw new ServiceError(
      `this backup does not record which release was running, so it needs ${formatUnit(unit)} to be running on ${view.nameOf(targetId)}. To read its files, use fleetctl backup cat`,
    );
  return { ...plan, phases: [...plan.phases, "exec"], savedUnits };
}

/** An old copy can only be read on its own machine. */
function planInCopy(view: ServiceView, { request }: OperationRecord, copy: OldCopy): Plan {
  const { session, unit } = request;
  const targetId = copy.machineId;
  const machine = view.nameOf(targetId);
  requireFeature(view, "oldCopies");
  if (!isOnline(view, targetId) || copy.isInPlace)
    throw new ServiceError(`that old copy is on ${machine}, which is offline`);
  if ((request.machineId ?? targetId) !== targetId)
    throw new ServiceError(`that old copy is on ${machine}: leave out --machine`);
  const plan = { targetId, copies: [copy.operation] };
  if (session === "browse" || unit === undefined) return { ...plan, phases: ["browse"] };
  const entry = findSavedEntry(view, { stamp: copy }, unit);
  if (entry === undefined && view.fleet.unit(unit)?.target !== targetId)
    throw new ServiceError(
      `that old copy does not record which release was running, so it needs ${formatUnit(unit)} to be running on ${machine}. To read its files, use fleetctl backup cat`,
    );
  return { ...plan, phases: ["restore", "exec"], savedUnits: entry && [{ unit, ...entry }] };
}
