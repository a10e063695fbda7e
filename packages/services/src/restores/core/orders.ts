// Turns the command to restore a project into a record and the operations on its volumes.

import type { ServiceView } from "@keelson/service-records/core";
import { listOpen } from "@keelson/service-records/core";
import type { Choice, OperationRecord, ProjectRestore, Undoable, VolumeRecord } from "@keelson/service-records/schemas";
import { parseReplicaUnit, ServiceError } from "@keelson/service-records/schemas";
import type { MachineId } from "@keelson/types";
import { findProject } from "../../backups/core/code.ts";
import { isHolding, listHeld } from "../../backups/core/holds.ts";
import { addLogs, findRestoredSet } from "../../backups/core/log-volumes.ts";
import { chooseTarget, isGone, isOnline } from "../../backups/core/machines.ts";
import { toChoice } from "../../backups/core/moments.ts";
import { isCalled, matchUsers, matchVolumes } from "../../backups/core/names.ts";
import { requireWholeVolumes } from "../../backups/core/nested.ts";
import { enqueue, isLeftAlone, orderBackups, refuseOnlyRead, type UserOrder } from "../../backups/core/orders.ts";
import { choosePoint, chooseTime, findPoint, listSavedProjects, type RestorePoint } from "../../backups/core/points.ts";
import { requireWantedTime } from "../../backups/core/shortfall.ts";
import type { Situation, Transaction } from "../../backups/core/transaction.ts";
import { findGroup, findUsersMachine, formatName, listPins, readVolumes } from "../../backups/core/usage.ts";
import { listMembers } from "../../core/history.ts";
import { selectReturningSecrets } from "./data-secrets.ts";
import { describePlan } from "./plan-text.ts";

type Request = OperationRecord["request"];

/** Reports whether a name means a project. A volume or a service of the same name comes first. */
export function isProjectName(situation: Situation, name: string): boolean {
  const { view } = situation;
  const isKnown = listSavedProjects(view).includes(name) || listMembers(view, name).length > 0;
  return isKnown && matchVolumes(situation, name).length + matchUsers(situation, name).length === 0;
}

/** Returns what a point puts into today's volumes. A log that was turned on later starts empty. */
export function listChoices(view: ServiceView, { selections, release }: RestorePoint): Choice[] {
  const taken = new Set(Object.keys(release.volumes));
  const isFree = (one: VolumeRecord) =>
    !taken.has(one.id) &&
    listPins(view, one).length > 0 &&
    (findProject(view, one) ?? release.project) === release.project;
  const choices = selections.map((selection) => {
    const { volume } = selection;
    // If the service was started again without its data, it has a new volume at the same path.
    const others = listPins(view, volume).length > 0 ? [] : [...view.all("volume").values()];
    const heir = others.find((one) => one.path === volume.path && isFree(one)) ?? volume;
    taken.add(heir.id);
    return toChoice(selection, heir);
  });
  const ids = choices.map(({ volume }) => volume);
  const logs = addLogs(view, readVolumes(view, ids)).filter(
    (one) => !ids.includes(one.id) && findRestoredSet(view, one)?.log.id === one.id,
  );
  return [...choices, ...logs.map(({ id }) => ({ volume: id }))].sort((a, b) => a.volume.localeCompare(b.volume));
}

/** Returns the services that a project has now, and those that it had in a saved release. */
export function listAllServices(view: ServiceView, project: string, release = ""): string[] {
  const names = listMembers(view, project).map(({ name }) => name);
  return [...new Set([...names, ...Object.keys(view.get("saved", release)?.services ?? {})])].sort();
}

/** Returns the machine to which the service of a removed volume has moved since. @throws ServiceError */
function findNewMachine(view: ServiceView, volume: VolumeRecord): MachineId | undefined {
  const id = findUsersMachine(view, volume);
  if (id === undefined || isOnline(view, id)) return id === volume.machineId ? undefined : id;
  const service = parseReplicaUnit(volume.formerUsers?.[0] ?? "")?.service;
  if (service === undefined || view.listedService(service) === undefined) return undefined;
  throw new ServiceError(
    `the deleted volume ${formatName(volume)} must return to the machine of ${service}, which is offline. First run fleetctl backup restore ${service} --machine MACHINE, and then repeat this command`,
  );
}

/** Returns one operation for each machine. Only the volumes of a machine that is offline go to `request.machineId`. @throws ServiceError */
function orderOperations(situation: Situation, choices: readonly Choice[], request: Request): UserOrder[] {
  const { view } = situation;
  const targets = readVolumes(
    view,
    choices.map(({ volume }) => volume),
  );
  const isHome = ({ isLost, machineId }: VolumeRecord) => !isLost && isOnline(view, machineId);
  if (request.machineId !== undefined && targets.every(isHome))
    throw new ServiceError("no volume of the project is on a machine that is offline: leave out --machine");
  const forgetData = request.forgetData?.flatMap((name) => matchVolumes(situation, name).map(({ id }) => id));
  const groups = Map.groupBy(targets, (one) => `${one.machineId} ${one.isRemoved} ${findNewMachine(view, one)}`);
  return Array.from(groups.values(), (own): UserOrder => {
    const [first] = own as [VolumeRecord];
    const common = { choices: choices.filter(({ volume }) => own.some(({ id }) => id === volume)) };
    const userId = findNewMachine(view, first);
    if (userId !== undefined) return { kind: "restore", volumes: own, request: { ...common, machineId: userId } };
    if (isHome(first)) return { kind: "restore", volumes: own, request: { ...common, isInPlace: request.isInPlace } };
    const group = findGroup(view, first.machineId, first.isRemoved ? [] : own.map(({ path }) => path));
    const isFree = first.isLost === true || first.isRemoved === true || isGone(situation, first.machineId);
    const machineId = request.machineId ?? (isFree ? chooseTarget(view, group, undefined) : undefined);
    const volumes = [...new Set([...own, ...group.volumes])];
    return { kind: "restore", volumes, request: { ...common, machineId, forgetData, isForced: request.isForced } };
  });
}

/** Returns the record of a restore, without its operations. @throws ServiceError */
export function draftRestore(situation: Situation, project: string, request: Request): ProjectRestore {
  const { view, nowMs, createId } = situation;
  if (request.from !== undefined) throw new ServiceError(`${project} is a project, but --from works only for a volume`);
  const atMs = chooseTime(view, project, request);
  const point = choosePoint(view, project, { backup: request.backup, atMs });
  const isRestored = ({ volume }: Choice) => !readVolumes(view, [volume]).some((one) => isLeftAlone(view, one));
  const choices = listChoices(view, point).filter(isRestored);
  if (choices.length === 0) throw refuseOnlyRead(project);
  const services = listAllServices(view, project, point.name);
  const volumes = readVolumes(
    view,
    choices.map(({ volume }) => volume),
  );
  if (!request.isForced) requireWholeVolumes(view, volumes, (unit) => services.some((one) => isCalled(unit, one)));
  requireWantedTime(situation, choices, { atMs });
  const last = view.get("restore", project);
  // The answer to a recovery's question is a part of that recovery, whose secrets return with the data.
  const isAnswer = last?.question !== undefined && last.end === undefined;
  const secrets = isAnswer ? selectReturningSecrets(view, point.release, choices) : undefined;
  return {
    id: createId(),
    project,
    kind: "restore",
    cause: "user",
    createdMs: nowMs,
    phase: "preparing",
    atMs: point.atMs,
    plan: describePlan(situation, point, { choices, scope: services, secrets: secrets && Object.keys(secrets), atMs }),
    release: point.name,
    // After a restore that has failed halfway, the volumes do not belong together.
    canUndo: last === undefined || !isHolding(last),
    choices,
    operations: [],
    services,
    secrets,
  };
}

/** A restore may be replaced while it only waits for its services or for a machine, since that may never end. */
export function requireIdle(view: ServiceView, project: string): void {
  const { id, phase, operations = [], end } = view.get("restore", project) ?? {};
  const isWorking = phase === "releasing" || listOpen(view).some((operation) => operations.includes(operation.id));
  if (end === undefined && isWorking)
    throw new ServiceError(
      `${project} is already being restored, by the operation ${id} (see: fleetctl volume operations)`,
    );
}

export function storeRestore(
  situation: Situation,
  change: Transaction,
  draft: ProjectRestore,
  orders: readonly UserOrder[],
) {
  const last = situation.view.get("restore", draft.project);
  // The services must not start in between.
  const heldServices = last && listHeld(last);
  const operations = orders.map((order) => enqueue(situation, change, order).id);
  const restore = { ...draft, operations, heldServices, earlier: last && findUndoable(situation.view, last) };
  change.put("restore", draft.project, restore);
  return restore;
}

/** Starts the restore of a project. A repeated command gets the one that is under way. @throws ServiceError */
export function orderProjectRestore(
  situation: Situation,
  change: Transaction,
  project: string,
  request: Request,
): ProjectRestore {
  const draft = draftRestore(situation, project, request);
  const last = situation.view.get("restore", project);
  const isRepeated = last?.cause === "user" && JSON.stringify(last.choices) === JSON.stringify(draft.choices);
  const isAdvancing = last?.end === undefined && last?.offlineMs === undefined;
  if (isRepeated && isAdvancing && !last.isCancelled) return last;
  requireIdle(situation.view, project);
  return storeRestore(situation, change, draft, orderOperations(situation, draft.choices, request));
}

/** Returns the volumes to which a restore has given new data. */
export const listReplaced = (view: ServiceView, { choices, operations }: Undoable): VolumeRecord[] =>
  readVolumes(
    view,
    choices.map(({ volume }) => volume),
  ).filter(({ replaced }) => operations.includes(replaced?.operation ?? ""));

export function findUndoable(view: ServiceView, restore: ProjectRestore): Undoable | undefined {
  const { createdMs, previous, canUndo, choices, operations, earlier } = restore;
  return listReplaced(view, restore).length > 0 ? { createdMs, previous, canUndo, choices, operations } : earlier;
}

/** Orders restore tests. The volumes of a project are tested with the backups that its restore would take. @throws ServiceError */
export function orderTests(situation: Situation, names: readonly string[], request: Request): UserOrder[] {
  const { view } = situation;
  const chosen = names.flatMap((name) => {
    const point = isProjectName(situation, name) ? findPoint(view, name, chooseTime(view, name, request)) : undefined;
    return point === undefined ? [] : listChoices(view, point);
  });
  return orderBackups(situation, "test", names, request).map((order) => {
    const choices = chosen.filter(({ volume }) => order.volumes.some(({ id }) => id === volume));
    return choices.length === 0 ? order : { ...order, request: { ...request, choices } };
  });
}
