// Chooses a restore point for each project of a cluster that was started from a backup.

import type { ServiceView } from "@keelson/service-records/core";
import {
  type Choice,
  type ProjectRestore,
  type SavedRelease,
  ServiceError,
  type VolumeRecord,
} from "@keelson/service-records/schemas";
import { findProject, hashSavedCode, listDependents, readCode } from "../../backups/core/code.ts";
import { isConsistent } from "../../backups/core/moments.ts";
import { chooseTime, findPoint, lacksVolume, type RestorePoint, type WantedTime } from "../../backups/core/points.ts";
import { draftRelease } from "../../backups/core/saved.ts";
import { findChosenBackup, mayInherit } from "../../backups/core/sources.ts";
import type { Situation } from "../../backups/core/transaction.ts";
import { readVolumes } from "../../backups/core/usage.ts";
import { listStoredReleases } from "../../core/catalog.ts";
import { listMembers } from "../../core/history.ts";
import { listStoredVolumes } from "../../data/core/volumes.ts";
import { listPresentUsers, selectReturningSecrets } from "./data-secrets.ts";
import { isClosedByUser } from "./destroyed.ts";
import { listAllServices, listChoices } from "./orders.ts";
import { describePlan } from "./plan-text.ts";
import { describeQuestion } from "./question.ts";

/**
 * Returns the services that must return to the release of a point. The cluster's state is usually newer than its data, and its other changes are
 * wanted. So only the services that could have changed a volume since go back. If the project has been rearranged,
 * those may not work without the others, and so the whole release returns.
 */
function listOutpaced(view: ServiceView, { release, selections }: RestorePoint, choices: readonly Choice[]): string[] {
  // Only the earlier release can replay a log that has been turned off since.
  const givenUp = selections.filter(
    ({ volume, replay }) => replay !== undefined && readCode(view, volume) === undefined,
  );
  const lacksLog = (id: string) => givenUp.some(({ backup }) => backup?.log?.volumes.includes(id));
  const changed = new Map<VolumeRecord, string>();
  for (const [id, saved] of Object.entries(release.volumes)) {
    const targetId = choices.find(({ from }) => from?.repository === id)?.volume ?? id;
    const target = view.get("volume", targetId);
    if (target !== undefined && ((readCode(view, target) ?? saved) !== saved || lacksLog(id)))
      changed.set(target, saved);
  }
  const members = listMembers(view, release.project).map(({ name }) => name);
  const successors = listUnsavedSuccessors(view, release);
  const dependents = [...changed.keys(), ...successors].flatMap((volume) =>
    listDependents(view, volume).map(({ name }) => name),
  );
  const own = members.filter((name) => dependents.includes(name));
  if (own.length === 0) return [];
  const earlier = Object.keys(release.services);
  const hasLostService = earlier.some((name) => !members.includes(name));
  const hasLostDependent = [...changed].some(([volume, saved]) => hashSavedCode(view, volume, release) !== saved);
  if (!hasLostService && !hasLostDependent && !hasGivenUpVolume(view, release)) return own;
  // A later service with data of its own stays, or the project would go on without that data.
  const stateless = members.filter((name) => listStoredVolumes(view, name).length === 0);
  return [...new Set([...own, ...earlier, ...stateless])].sort();
}

const hasGivenUpVolume = (view: ServiceView, { volumes }: SavedRelease): boolean =>
  readVolumes(view, Object.keys(volumes)).some((volume) => readCode(view, volume) === undefined);

/** Returns the volumes that may have replaced one of a release, as in a major upgrade, and still await their first backup. */
function listUnsavedSuccessors(view: ServiceView, release: SavedRelease): VolumeRecord[] {
  if (!hasGivenUpVolume(view, release)) return [];
  const { project, volumes } = release;
  const isUnsaved = ({ scheduledMs, backups }: VolumeRecord) => scheduledMs !== undefined && backups.length === 0;
  const later = [...view.all("volume").values()].filter(({ id }) => !Object.hasOwn(volumes, id));
  return later.filter((volume) => isUnsaved(volume) && findProject(view, volume) === project);
}

/** Reports whether a volume has gone to another project until some time. That project restores it then. */
function hasMovedOn(view: ServiceView, project: string, choice: Choice, atMs: number): boolean {
  // A log goes with its data.
  const volume = findChosenBackup(view, choice)?.log?.volumes[0] ?? choice.volume;
  const backups = view.get("volume", volume)?.backups ?? [];
  const last = backups.findLast((one) => isConsistent(one) && one.atMs <= atMs && one.stamp?.release !== undefined);
  return last?.stamp?.release?.startsWith(`${project}.`) === false;
}

/** Reports whether a choice would bring back data that the operator has deleted, and has not asked for since. */
function isUnwantedInheritance(view: ServiceView, choice: Choice, atMs: number): boolean {
  const [volume, origin] = readVolumes(view, [choice.volume, choice.from?.repository ?? choice.volume]);
  return volume !== undefined && origin !== undefined && origin !== volume && !mayInherit(volume, origin, atMs);
}

/** Reports whether a project had services at some time. */
function hasExisted(view: ServiceView, { release }: RestorePoint, atMs: number): boolean {
  const isLater = (name: string) => (view.get("owner", name)?.destroyedMs ?? 0) > atMs;
  return listMembers(view, release.project).length > 0 || Object.keys(release.services).some(isLater);
}

/** A project that has given up its volumes or their backups makes no more points, so its last one can be months old. */
function isLeftBehind(view: ServiceView, { release }: RestorePoint, atMs: number): boolean {
  const { project } = release;
  const isBackedUp = (volume: VolumeRecord) =>
    volume.scheduledMs !== undefined && findProject(view, volume) === project;
  if (listMembers(view, project).length === 0 || view.all("volume").values().some(isBackedUp)) return false;
  return listStoredReleases(view, project).some(
    ({ number, createdMs }) => number > release.number && createdMs <= atMs,
  );
}

/** Reports whether a server of Keelson 0.5.0 has made newer backups. They belong to no restore point, but they are all that the operator has. */
const isOvertaken = ({ selections, atMs: pointMs }: RestorePoint, atMs: number): boolean =>
  selections.some(({ volume }) =>
    volume.backups.some((one) => !one.stamp && isConsistent(one) && one.atMs > pointMs && one.atMs <= atMs),
  );

/** Returns the restore of a project, or undefined if each of its volumes just gets its last backup. @throws ServiceError */
export function planProjectRecovery(
  situation: Situation,
  project: string,
  wanted: WantedTime = {},
): ProjectRestore | undefined {
  const { view } = situation;
  const atMs = chooseTime(view, project, wanted) ?? Infinity;
  const newest = planReturn(situation, project, findPoint(view, project, atMs), atMs);
  if (newest !== undefined) return newest;
  // The newest point may have only volumes that the project has given up since, as in the rollback of an upgrade.
  const used = [...view.all("volume").values()].filter((volume) => readCode(view, volume) !== undefined);
  const backups = new Set(used.flatMap((volume) => volume.backups));
  const ofUsed = findPoint(view, project, atMs, (backup) => backups.has(backup));
  return planReturn(situation, project, ofUsed, atMs);
}

function planReturn(
  situation: Situation,
  project: string,
  point: RestorePoint | undefined,
  atMs: number,
): ProjectRestore | undefined {
  const { view, nowMs, createId } = situation;
  if (point === undefined || !hasExisted(view, point, atMs) || isOvertaken(point, atMs)) return undefined;
  if (isLeftBehind(view, point, atMs)) return undefined;
  // Such a successor is not new, so the volume that it has replaced may be long outdated.
  const hasOldSuccessor = listUnsavedSuccessors(view, point.release).some((one) => one.isBackedUpElsewhere);
  if (hasOldSuccessor && atMs === Infinity) return undefined;
  const isWhole = atMs !== Infinity && draftRelease(view, project).name !== point.name;
  if (isWhole && lacksVolume(view, point))
    throw new ServiceError(
      `at that time, ${project} had a volume that has been deleted together with its backups. Repeat the command with a later time or with none. To start with that volume empty, then use fleetctl backup restore ${project} --id ${point.anchor.id}`,
    );
  const own = listChoices(view, point).filter((choice) => !hasMovedOn(view, project, choice, atMs));
  if (own.some((choice) => isUnwantedInheritance(view, choice, atMs))) return undefined;
  const secrets = selectReturningSecrets(view, point.release, own);
  const outpaced = isWhole ? listAllServices(view, project, point.name) : listOutpaced(view, point, own);
  // Nobody can give the consent that a restore would need for these.
  const closed = outpaced.filter((name) => isClosedByUser(view, project, name));
  const returning = outpaced.filter((name) => !closed.includes(name));
  const keptServices = listPresentUsers(view, project, secrets).filter((name) => !returning.includes(name));
  // Unless the release returns, a volume that is no longer used is only restored on request.
  const choices = own.filter(
    ({ volume }) =>
      returning.length > 0 || readVolumes(view, [volume]).some((one) => readCode(view, one) !== undefined),
  );
  if (choices.length === 0) return undefined;
  const question = describeQuestion(view, point, atMs);
  const plan = describePlan(situation, point, { choices, scope: returning, secrets: Object.keys(secrets), atMs });
  const ofClosed = closed.map(
    (name) => `the service ${name} stays destroyed, because only a deploy opens its hosts and ports again`,
  );
  return {
    id: createId(),
    project,
    kind: "restore",
    cause: "recovery",
    createdMs: nowMs,
    phase: "stopping",
    atMs: point.atMs,
    plan: question === undefined ? [...plan, ...ofClosed] : [`${project} waits until you have chosen a restore point`],
    question,
    release: point.name,
    canUndo: false,
    choices,
    operations: [],
    services: [...returning, ...keptServices].sort(),
    secrets,
    keptServices,
  };
}
