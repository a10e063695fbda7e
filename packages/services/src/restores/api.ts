// The parts of the calls for backups that concern whole projects.
import { listHolders, listImageServers, listRetainedImages } from "@keelson/cluster-images/core";
import { isPushed } from "@keelson/images/cluster-sources";
import type { Parts } from "@keelson/service-records";
import type { ServiceView } from "@keelson/service-records/core";
import { listArchives, requireFeature } from "@keelson/service-records/core";
import type { Choice, ProjectRestore } from "@keelson/service-records/schemas";
import { ServiceError } from "@keelson/service-records/schemas";
import type { CallRequest, CallResponse } from "../api/validation.ts";
import { describeChoices } from "../backups/core/choice-text.ts";
import { findProject, readCode } from "../backups/core/code.ts";
import { addLogs, isLogVolume } from "../backups/core/log-volumes.ts";
import { isOnline } from "../backups/core/machines.ts";
import { matchUsers, matchVolumes } from "../backups/core/names.ts";
import { orderRestore } from "../backups/core/orders.ts";
import { planOperation } from "../backups/core/plan.ts";
import { createOperation } from "../backups/core/queue.ts";
import { findChosenBackup } from "../backups/core/sources.ts";
import { type Situation, Transaction } from "../backups/core/transaction.ts";
import { formatName, readVolumes } from "../backups/core/usage.ts";
import { decide } from "../backups/keys.ts";
import { readSituation } from "../backups/situation.ts";
import { readReleaseFiles } from "./controller.ts";
import { isProjectName, orderProjectRestore, orderProjectUndo } from "./core/orders.ts";
import { checkRelease } from "./core/release.ts";

type Order = (situation: Situation, change: Transaction) => ProjectRestore;

/** Returns the restore that an order would start, after all checks that are possible before the services stop. @throws ServiceError */
async function check(parts: Parts, order: Order): Promise<ProjectRestore> {
  const { view } = parts;
  requireFeature(view, "restorePoints");
  const restore = order(readSituation(parts), new Transaction(view));
  const files = await readReleaseFiles(parts, restore);
  const kept = checkRelease(readSituation(parts), restore, files);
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
  await check(parts, order);
  return await decide(parts, order);
}

export async function undoProject(parts: Parts, project: string, isForced: boolean): Promise<ProjectRestore> {
  const order: Order = (situation, change) => orderProjectUndo(situation, change, project, { isForced });
  await check(parts, order);
  return await decide(parts, order);
}

/** The restore of single volumes leaves the code as it is. */
function warnAboutCode(view: ServiceView, choices: readonly Choice[]): string[] {
  const warnings = choices.flatMap((choice) => {
    const [volume] = readVolumes(view, [choice.volume]);
    const { code, release } = findChosenBackup(view, choice)?.stamp ?? {};
    const isDecisive = choice.replay !== undefined || !choices.some(({ replay }) => replay !== undefined);
    if (!volume || !isDecisive || choice.from?.repository !== volume.id || release === undefined) return [];
    return (readCode(view, volume) ?? code) === code
      ? []
      : `WARNING: an image or a migration has changed since, and today's code may not understand this data. To bring back both, restore the project ${findProject(view, volume)} instead`;
  });
  return warnings.slice(0, 1);
}

function planVolumes(situation: Situation, { volume, ...request }: CallRequest<"planRestore">) {
  const orders = orderRestore(situation, volume, request);
  if (request.from !== undefined && matchVolumes(situation, volume).length + matchUsers(situation, volume).length === 0)
    return { choices: [], plan: [`create the volume ${volume} from a backup of ${request.from}`] };
  const choices = orders.flatMap((order) => {
    if (order.volumes.some(({ id }) => situation.view.get("volume", id) === undefined)) return [];
    const { restores = [] } = planOperation(situation, createOperation(situation, { ...order, cause: "user" }));
    return restores.map(({ volume, repository, backup, replay }) => ({
      volume,
      from: { repository, backup: backup.id },
      replay,
    }));
  });
  return { choices, plan: [...describeChoices(situation, choices), ...warnAboutCode(situation.view, choices)] };
}

/** `POST /backups/plan`. It changes nothing. */
export async function planRestore(
  parts: Parts,
  given: CallRequest<"planRestore">,
): Promise<CallResponse<"planRestore">> {
  const [{ view }, { volume: name, ...request }] = [parts, given];
  const { choices, plan } = isProjectName(readSituation(parts), name)
    ? await check(parts, (situation, change) => orderProjectRestore(situation, change, name, request))
    : planVolumes(readSituation(parts), given);
  const volumes = readVolumes(
    view,
    choices.map(({ volume }) => volume),
  );
  const laggingLogs = addLogs(view, volumes).filter(
    (one) =>
      isLogVolume(one) &&
      !one.isLost &&
      isOnline(view, one.machineId) &&
      (one.backups.at(-1)?.atMs ?? 0) < (request.exactMs ?? request.atMs ?? 0),
  );
  return { plan, laggingLogs: laggingLogs.map((one) => `${formatName(one)}@${one.machineName}`) };
}
