// The parts of the calls for backups that concern whole projects.
import { listHolders, listImageServers, listRetainedImages } from "@keelson/cluster-images/core";
import { isPushed } from "@keelson/images/cluster-sources";
import type { Parts } from "@keelson/service-records";
import type { ServiceView } from "@keelson/service-records/core";
import { listArchives, requireFeature } from "@keelson/service-records/core";
import type { Choice, ProjectRestore } from "@keelson/service-records/schemas";
import { ServiceError } from "@keelson/service-records/schemas";
import { formatErrorChain } from "@keelson/types";
import type { CallRequest, CallResponse } from "../api/validation.ts";
import { describeChoices, describeSecrets, findReleaseOf } from "../backups/core/choice-text.ts";
import { findProject, readCode } from "../backups/core/code.ts";
import { addLogs, isLogVolume } from "../backups/core/log-volumes.ts";
import { isOnline } from "../backups/core/machines.ts";
import { isConsistent } from "../backups/core/moments.ts";
import { matchUsers, matchVolumes } from "../backups/core/names.ts";
import { chooseCopy } from "../backups/core/old-copies.ts";
import { orderRestore, orderUndo } from "../backups/core/orders.ts";
import { planOperation } from "../backups/core/plan.ts";
import type { WantedTime } from "../backups/core/points.ts";
import { createOperation } from "../backups/core/queue.ts";
import { ShortfallError } from "../backups/core/shortfall.ts";
import { listChoicesOf } from "../backups/core/sources.ts";
import { type Situation, Transaction } from "../backups/core/transaction.ts";
import { formatName, readVolumes } from "../backups/core/usage.ts";
import { decide } from "../backups/keys.ts";
import { readSituation } from "../backups/situation.ts";
import { readReleaseFiles } from "./controller.ts";
import { checkCordons } from "./core/offline.ts";
import { isProjectName, orderProjectRestore } from "./core/orders.ts";
import { checkRelease } from "./core/release.ts";
import { requireNoMigration } from "./core/running-migrations.ts";
import { findProjectOfCopy, findUndoneProject, orderProjectUndo } from "./core/undo.ts";

type Order = (situation: Situation, change: Transaction) => ProjectRestore;

/** Returns the restore that an order would start, after all checks that are possible before the services stop. @throws ServiceError */
async function check(parts: Parts, order: Order, { isForced }: { isForced?: boolean }): Promise<ProjectRestore> {
  const { view } = parts;
  requireFeature(view, "restorePoints");
  const restore = order(readSituation(parts), new Transaction(view));
  if (isForced !== true) checkCordons(view, restore);
  const files = await readReleaseFiles(parts, restore);
  const kept = checkRelease(readSituation(parts), restore, files, isForced);
  const [servers, retained] = [listImageServers(view), listRetainedImages(view)];
  const isGone = (image = "") => isPushed(image) && listHolders(servers, retained.get(image)?.id ?? "").length === 0;
  const lacking = files.saved.find(({ image, runtime }) =>
    [image, ...(listArchives(runtime) ?? [])].some((one) => isGone(one)),
  );
  if (lacking !== undefined)
    throw new ServiceError(
      `no online server has the image or the files of ${lacking.name} from that time (${lacking.image}). Push it again, choose a later restore point, or restore single volumes`,
    );
  return { ...restore, plan: [...restore.plan, ...kept.map((note) => `WARNING: ${note}`)] };
}

export async function restoreProject(parts: Parts, { volume: project, ...request }: CallRequest<"restoreBackup">) {
  const order: Order = (situation, change) => orderProjectRestore(situation, change, project, request);
  await check(parts, order, request);
  return await decide(parts, order);
}

export async function undoProject(
  parts: Parts,
  project: string,
  request: Omit<CallRequest<"undoVolume">, "volume">,
): Promise<ProjectRestore> {
  const order: Order = (situation, change) => orderProjectUndo(situation, change, project, request);
  await check(parts, order, request);
  return await decide(parts, order);
}

/** The restore of single volumes leaves the code and the secrets as they are. */
function warnAboutRelease(view: ServiceView, choices: readonly Choice[]): string[] {
  const warnings: string[] = [];
  for (const choice of choices.filter(
    ({ replay, from, volume }) => replay === undefined && from?.repository === volume,
  )) {
    const [volume] = readVolumes(view, [choice.volume]);
    const project = volume && findProject(view, volume);
    const name = project && findReleaseOf(view, choices, choice, project);
    const release = name === undefined ? undefined : view.get("saved", name);
    if (volume === undefined || release === undefined) continue;
    warnings.push(...describeSecrets(view, release.secrets));
    if (readCode(view, volume) !== release.volumes[volume.id])
      warnings.push(
        `WARNING: an image or a migration has changed since, and today's code may not understand this data. To bring back both, restore the project ${project} instead`,
      );
  }
  return [...new Set(warnings)];
}

/** Reports whether `--id` names an old copy instead of a backup. Restoring it is an undo. */
export function isOldCopy(
  situation: Situation,
  { volume: name, backup: id, from }: CallRequest<"restoreBackup">,
): boolean {
  const { view } = situation;
  if (id === undefined || from !== undefined) return false;
  if (isProjectName(situation, name)) return findProjectOfCopy(view, view.all("volume").values(), id) === name;
  return chooseCopy([...matchVolumes(situation, name), ...matchUsers(situation, name)], id) !== undefined;
}

function planVolumes(situation: Situation, { volume, ...request }: CallRequest<"planRestore">) {
  const orders = orderRestore(situation, volume, request);
  for (const order of orders) requireNoMigration(situation.view, order);
  if (request.from !== undefined && matchVolumes(situation, volume).length + matchUsers(situation, volume).length === 0)
    return { choices: [], plan: [`create the volume ${volume} from a backup of ${request.from}`] };
  const choices = orders.flatMap((order) => {
    if (order.volumes.some(({ id }) => situation.view.get("volume", id) === undefined)) return [];
    return listChoicesOf(planOperation(situation, createOperation(situation, { ...order, cause: "user" })));
  });
  return { choices, plan: [...describeChoices(situation, choices), ...warnAboutRelease(situation.view, choices)] };
}

/** Returns the logs whose next backup would bring a restore closer to the wanted time. */
function listLaggingLogs(
  view: ServiceView,
  choices: readonly Choice[],
  { atMs = 0, exactMs = atMs }: WantedTime,
): string[] {
  const volumes = readVolumes(
    view,
    choices.map(({ volume }) => volume),
  );
  const logs = addLogs(view, volumes).filter((one) => isLogVolume(one) && !one.isLost && isOnline(view, one.machineId));
  const lagging = logs.filter(({ backups }) => (backups.findLast(isConsistent)?.atMs ?? 0) < exactMs);
  return lagging.map((one) => `${formatName(one)}@${one.machineName}`);
}

/** Returns the plan for the restore of an old copy, which may take other volumes and a release with it. */
async function planUndo(
  parts: Parts,
  { volume: name, backup, isForced }: CallRequest<"planRestore">,
): Promise<string[]> {
  const situation = readSituation(parts);
  const request = { backup, isForced };
  const summary = `${name} returns to the old copy ${backup}, and its present data becomes one`;
  const project = findUndoneProject(situation, name, backup);
  if (project !== undefined) {
    const { plan } = await check(parts, (now, change) => orderProjectUndo(now, change, project, request), request);
    return [summary, `${project} returns to the release of that copy, together with its other volumes`, ...plan];
  }
  const named = [...matchVolumes(situation, name), ...matchUsers(situation, name)];
  const all = orderUndo(situation, name, request).flatMap(({ volumes }) => volumes);
  const others = all.filter(({ id }) => !named.some((one) => one.id === id));
  return [summary, ...others.map((volume) => `WARNING: the volume ${formatName(volume)} is set back too`)];
}

/** `POST /backups/plan`. It changes nothing. */
export async function planRestore(
  parts: Parts,
  given: CallRequest<"planRestore">,
): Promise<CallResponse<"planRestore">> {
  const { view } = parts;
  const { volume: name, ...request } = given;
  if (isOldCopy(readSituation(parts), given)) return { plan: await planUndo(parts, given), laggingLogs: [] };
  try {
    const { choices, plan } = isProjectName(readSituation(parts), name)
      ? await check(parts, (situation, change) => orderProjectRestore(situation, change, name, request), request)
      : planVolumes(readSituation(parts), given);
    return { plan, laggingLogs: listLaggingLogs(view, choices, request) };
  } catch (error) {
    // The client backs these logs up, and asks again.
    const laggingLogs = error instanceof ShortfallError ? listLaggingLogs(view, error.choices, request) : [];
    if (laggingLogs.length === 0) throw error;
    return { plan: [`WARNING: ${formatErrorChain(error)}`], laggingLogs };
  }
}
