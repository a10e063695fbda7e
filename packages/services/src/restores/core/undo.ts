// Turns the command to undo the restore of a project into a record and the operations on its volumes.

import { requireFeature, type ServiceView } from "@keelson/service-records/core";
import type { OperationRecord, ProjectRestore, VolumeRecord } from "@keelson/service-records/schemas";
import { ServiceError } from "@keelson/service-records/schemas";
import { findProject, hashCode } from "../../backups/core/code.ts";
import { isHolding } from "../../backups/core/holds.ts";
import { matchUsers, matchVolumes } from "../../backups/core/names.ts";
import { findCopy, identifyCopy } from "../../backups/core/old-copies.ts";
import type { Situation, Transaction } from "../../backups/core/transaction.ts";
import { formatName, readVolumes } from "../../backups/core/usage.ts";
import { listStoredReleases } from "../../core/catalog.ts";
import { listMembers } from "../../core/history.ts";
import { findUndoable, isProjectName, listAllServices, listReplaced, requireIdle, storeRestore } from "./orders.ts";

/** What an undo returns to. The volumes are grouped by the operations that have replaced them. */
interface Target {
  readonly groups: readonly VolumeRecord[][];
  readonly release: string | undefined;
  readonly atMs: number;
}

/** Returns the project to which some volumes belonged when its restore left the old copy with this id. */
export function findProjectOfCopy(
  view: ServiceView,
  volumes: Iterable<VolumeRecord>,
  id: string | undefined,
): string | undefined {
  const copies = Array.from(volumes, (volume) => findCopy(volume, id));
  const release = copies.find((copy) => copy?.restore !== undefined)?.release;
  return release && view.get("saved", release)?.project;
}

/** Returns the project whose restore an undo of some name means. Its volumes cannot return without its release. */
export function findUndoneProject(situation: Situation, name: string, id?: string): string | undefined {
  const { view } = situation;
  if (isProjectName(situation, name)) return name;
  const named = [...matchVolumes(situation, name), ...matchUsers(situation, name)];
  if (id !== undefined) return findProjectOfCopy(view, named, id);
  const isLast = (operations: readonly string[]) =>
    named.some(({ oldCopies }) => operations.includes(oldCopies.at(-1)?.operation ?? ""));
  return [...view.all("restore").values()].find((one) => isLast(findUndoable(view, one)?.operations ?? []))?.project;
}

/** @throws ServiceError */
function findLastTarget(view: ServiceView, project: string): Target {
  const last = view.get("restore", project);
  const undone = last && findUndoable(view, last);
  if (undone?.canUndo !== true)
    throw new ServiceError(`${project} has no restore that can be undone (see: fleetctl backup list ${project})`);
  // A volume that a failed restore has not reached needs no undo. One that was replaced again cannot have it.
  const lacking = readVolumes(
    view,
    undone.choices.map(({ volume }) => volume),
  ).find(({ oldCopies, replaced: { operation = "", atMs = 0 } = {} }) =>
    undone.operations.includes(operation) ? oldCopies.at(-1)?.operation !== operation : atMs > undone.createdMs,
  );
  const kept = lacking?.oldCopies.find(({ operation }) => undone.operations.includes(operation));
  if (lacking !== undefined && kept !== undefined)
    throw new ServiceError(
      `the volume ${formatName(lacking)} has been moved or replaced since the restore of ${project}. To return to the data from before that restore, add --id ${identifyCopy(kept)}`,
    );
  if (lacking !== undefined)
    throw new ServiceError(
      `the volume ${formatName(lacking)} no longer has its data from before the restore of ${project}. Use a restore point instead, or name an old copy of the other volumes with --id (see: fleetctl backup list ${project})`,
    );
  const groups = Map.groupBy(listReplaced(view, undone), ({ replaced }) => replaced?.operation);
  return { groups: [...groups.values()], release: undone.previous, atMs: undone.createdMs };
}

/** @throws ServiceError */
function findChosenTarget(view: ServiceView, project: string, id: string, isForced = false): Target {
  requireFeature(view, "oldCopies");
  const volumes = [...view.all("volume").values()].filter((volume) => findCopy(volume, id) !== undefined);
  const copy = volumes[0] && findCopy(volumes[0], id);
  if (copy === undefined)
    throw new ServiceError(`${project} has no old copy ${id} (see: fleetctl backup list ${project})`);
  if (copy.release === undefined || findProjectOfCopy(view, volumes, id) !== project)
    throw new ServiceError(
      `that is an old copy of ${volumes.map(formatName).join(", ")} alone: name one of these volumes`,
    );
  // The release may not fit today's data in a volume whose copy is gone.
  const listed = readVolumes(view, Object.keys(view.get("saved", copy.release)?.volumes ?? {}));
  const lacking = listed.find((volume) => !volumes.includes(volume) && volume.replaced !== undefined);
  if (lacking !== undefined && !isForced)
    throw new ServiceError(
      `the volume ${formatName(lacking)} no longer has the old copy ${id}. To return only the other volumes and the release, run fleetctl volume undo ${project} --id ${id} --force. To read them, use fleetctl backup exec or cat with --id ${id}`,
    );
  const groups = Map.groupBy(volumes, (volume) => findCopy(volume, id)?.operation);
  return { groups: [...groups.values()], release: copy.release, atMs: copy.atMs };
}

/** A release must not start on a new, empty volume in place of one that the user has deleted since. @throws ServiceError */
function requireVolumes(
  view: ServiceView,
  project: string,
  release = "",
  returning: readonly VolumeRecord[] = [],
): void {
  for (const id of Object.keys(view.get("saved", release)?.volumes ?? {})) {
    const volume = view.get("volume", id);
    if (volume !== undefined && (volume.isRemoved !== true || returning.includes(volume))) continue;
    const name = volume === undefined ? "a volume" : `the volume ${formatName(volume)}`;
    throw new ServiceError(
      `before the restore, ${project} used ${name}, which has been deleted since. Use a restore point instead (see: fleetctl backup list ${project})`,
    );
  }
}

/** An undo shows no plan, so the user has to confirm what it does to the work of later deploys. @throws ServiceError */
function requireNoLaterWork(view: ServiceView, project: string, { groups, release = "", atMs }: Target): void {
  const saved = view.get("saved", release);
  const deploys = listStoredReleases(view, project).filter(({ cause }) => cause === undefined);
  if (saved === undefined || !deploys.some(({ createdMs }) => createdMs > atMs)) return;
  const added = listMembers(view, project).filter(({ name }) => !Object.hasOwn(saved.services, name));
  const returning = groups.flat();
  const own = [...view.all("volume").values()].filter((volume) => findProject(view, volume) === project);
  const staying = own.filter((volume) => !returning.includes(volume) && !volume.isOnlyRead);
  const changed = staying.filter((volume) => hashCode(view, volume) !== saved.volumes[volume.id]);
  const problems = [
    ...added.map(({ name }) => `${name} would be destroyed`),
    ...changed.map((volume) => `the earlier release may not use or understand the data in ${formatName(volume)}`),
  ];
  if (problems.length > 0)
    throw new ServiceError(
      `${project} has been deployed since that restore, so ${problems.join(", and ")}. Add --force to accept that, or use a restore point (see: fleetctl backup list ${project})`,
    );
}

/**
 * Starts the return of a project to the data and the release from before a restore, by default its last one.
 *
 * @throws ServiceError
 */
export function orderProjectUndo(
  situation: Situation,
  change: Transaction,
  project: string,
  request: OperationRecord["request"],
): ProjectRestore {
  const { view, nowMs, createId } = situation;
  const last = view.get("restore", project);
  const id = request.backup;
  const isUnderway = last?.kind === "undo" && last.end === undefined && !last.isCancelled;
  const isSame = (operation: string) => view.get("operation", operation)?.request.backup === id;
  if (isUnderway && last.operations.every(isSame)) return last;
  requireIdle(view, project);
  const target =
    id === undefined ? findLastTarget(view, project) : findChosenTarget(view, project, id, request.isForced);
  const { groups, release, atMs } = target;
  if (request.isForced !== true) requireNoLaterWork(view, project, target);
  requireVolumes(view, project, release, groups.flat());
  const draft: ProjectRestore = {
    id: createId(),
    project,
    kind: "undo",
    cause: "user",
    createdMs: nowMs,
    phase: "preparing",
    atMs,
    plan: [],
    release,
    canUndo: last === undefined || !isHolding(last),
    choices: groups.flat().map((volume) => ({ volume: volume.id })),
    operations: [],
    services: listAllServices(view, project, release),
  };
  const orders = groups.map((volumes) => ({ kind: "undo" as const, volumes, request }));
  return storeRestore(situation, change, draft, orders);
}
