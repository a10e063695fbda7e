// Deploys the saved release of a restore, once its data is in place. The services have no replicas then, so they start as in a first deploy.

import type { Condition, Write } from "@keelson/coordination";
import type { ServiceView } from "@keelson/service-records/core";
import { isReadable } from "@keelson/service-records/core";
import type { ProjectRestore, SavedService } from "@keelson/service-records/schemas";
import { ServiceError } from "@keelson/service-records/schemas";
import type { UnitOption } from "@keelson/unit";
import { listReturning } from "../../backups/core/holds.ts";
import { draftRelease } from "../../backups/core/saved.ts";
import { formatInstant } from "../../backups/core/sources.ts";
import type { Situation } from "../../backups/core/transaction.ts";
import { listVolumesOn } from "../../backups/core/usage.ts";
import { readOwn } from "../../core/catalog.ts";
import { listNeeded } from "../../core/graph.ts";
import type { Proposal } from "../../core/proposal.ts";
import { findCode } from "../../core/revisions.ts";
import type { Revision } from "../../data/core/losses.ts";
import { listStoredVolumes, type StoredVolume } from "../../data/core/volumes.ts";
import { describeAmendments } from "../../gate/amendments.ts";
import { explainIdleDependency } from "../../gate/idle-dependencies.ts";
import { explainEndedPage } from "../../gate/maintenance.ts";
import { planRestore } from "../../releases/core/commands/restore.ts";
import { restoreLostLists } from "../../releases/core/lost-lists.ts";
import { explainBrokenRedirect } from "../../releases/core/redirects.ts";
import { listRevealing, listUncovered, withoutPlaces } from "../../releases/core/revealed-pages.ts";
import { describeEndOfLog, keepPlace } from "../../releases/core/today.ts";
import { explainLostWayIn } from "../../releases/core/way-in.ts";
import { formatPlace, listWantedRules } from "../../traffic/core/host-settings.ts";
import { describeIdle, describeReopened, describeStrayPaths } from "./destroyed.ts";
import { keepFileSecrets } from "./file-secrets.ts";
import { findLostHosts } from "./lost-hosts.ts";
import { keepPlacement } from "./placement.ts";
import { describeForeignVolumes, describeMigratedSince } from "./unsaved-data.ts";
import { explainUnusedVolume } from "./unused-volumes.ts";

/** The number of services that one transaction deploys, and the number that it destroys. */
const BATCH_MAX = 15;
const SECRETS_MAX = 100;

/** What the deploy needs from the data prefix. */
export interface ReleaseFiles {
  readonly saved: readonly SavedService[];
  /** See `DataOptions.current`. */
  readonly current: ReadonlyMap<string, Revision>;
  /** The wanted unit files of all services that still exist. */
  readonly present: ReadonlyMap<string, readonly UnitOption[]>;
}

/** As in a rollback, a service keeps today's secrets, host names and number of replicas. @throws ServiceError */
function propose(
  view: ServiceView,
  { project, release = "", keptServices = [] }: ProjectRestore,
  service: SavedService,
  all: readonly SavedService[],
): Proposal {
  const { name, runtime, image } = service;
  const secrets = runtime.secrets.map((secret) => ({
    name: secret.name,
    content:
      view.get("secret", secret.name)?.content ??
      readOwn(view.get("saved", release)?.secrets ?? {}, secret.name) ??
      secret.content,
  }));
  const files = keepFileSecrets(view, service);
  const lost = [...secrets, ...files].find(
    ({ content }) => !isReadable(view, content) || view.get("content", content) === undefined,
  );
  if (lost !== undefined) throw new ServiceError(`${name} needs ${lost.name}, which the cluster can no longer read`);
  // A migration in between does not run, so a service also waits for what it needs through others.
  const needed = listNeeded(name, (other) => all.find((one) => one.name === other)?.dependsOn);
  const after = needed.filter((other) => other !== name);
  const order = { after, afterStart: after, reliesOnRestarts: true };
  const origin = keptServices.includes(name) ? draftRelease(view, project).release : view.get("saved", release);
  const code = findSavedCode(view, name, readOwn(origin?.services ?? {}, name)?.hash);
  const lists = restoreLostLists(view, service, all, origin?.number ?? 0);
  return keepPlace(view, { ...service, image, runtime: { ...runtime, secrets, files }, code, ...lists, ...order }, all);
}

/** Returns the id under which the history of a service knows the saved code, if it still does. */
function findSavedCode(view: ServiceView, name: string, hash: string | undefined): string | undefined {
  const record = view.get("service", name) ?? view.get("pruned", name);
  return record && findCode(record, record.history.find((entry) => entry.hash === hash)?.revision);
}

const describeCause = ({ kind, atMs }: ProjectRestore): string =>
  kind === "undo" ? "undo of a restore" : `restore to ${formatInstant(atMs)}`;

function planBatch(situation: Situation, restore: ProjectRestore, files: ReleaseFiles, isDryRun: boolean) {
  const { view, nowMs, findZone } = situation;
  const { id, project, services, remaining = services } = restore;
  const cause = describeCause(restore);
  const adapted = files.saved.map((service) => {
    const earlier = { ...propose(view, restore, service, files.saved), cause };
    const proposal = keepPlacement(earlier, files.present.get(service.name));
    return { proposal, revealed: listRevealing(view, service.settings, proposal) };
  });
  // Nobody can be asked during a recovery, so the paths that would reveal pages stay closed.
  const together = adapted.map(({ proposal, revealed }) =>
    restore.cause === "recovery" ? withoutPlaces(view, proposal, revealed) : proposal,
  );
  // A service comes after all that it needs.
  together.sort((a, b) => (a.after?.length ?? 0) - (b.after?.length ?? 0));
  const limit = isDryRun ? Infinity : BATCH_MAX;
  const proposals = together.filter(({ name }) => remaining.includes(name)).slice(0, limit);
  const orphans = remaining.filter((name) => !together.some((one) => one.name === name)).slice(0, limit);
  const left = remaining.filter((name) => !orphans.includes(name) && !proposals.some((one) => one.name === name));
  const command = { id, cause, hasBegun: remaining.length < services.length, hasMore: left.length > 0 };
  // A volume that the release does not use stays on its machine, and the plan has said so.
  const stored = services.flatMap((name) => listStoredVolumes(view, name));
  const forgetData = stored.map(({ path }) => path);
  const leftAlone = stored.filter((volume) => isAvailable(view, volume)).map(({ path }) => path);
  const options = { command, together, orphans, forgetData, leftAlone, current: files.current, nowMs, findZone };
  return { ...planRestore(view, proposals, { ...options, project, isDryRun }), left, adapted };
}

/** A service must not wait for a lost volume that it does not need. */
function isAvailable(view: ServiceView, { path, machineId }: StoredVolume): boolean {
  const record = listVolumesOn(view, machineId).find((volume) => volume.path === path);
  return view.fleet.machine(machineId) !== undefined && record?.isLost !== true;
}

/** Returns the services as the release would leave them, and the hosts that it would cost. @throws ServiceError */
function rehearse(situation: Situation, restore: ProjectRestore, files: ReleaseFiles) {
  const { changes, displaced, adapted } = planBatch(situation, restore, files, true);
  const records = changes.map(({ record }) => record);
  return { records, adapted, ...findLostHosts(situation.view, files.saved, records, displaced) };
}

/** Nobody can be asked during a recovery. So it notes the hosts that it strands or withholds, and reports them when it ends. */
function noteLostHosts(situation: Situation, restore: ProjectRestore, files: ReleaseFiles): ProjectRestore {
  if (restore.cause !== "recovery" || restore.lostHosts !== undefined) return restore;
  const { places, stranded, adapted } = rehearse(situation, restore, files);
  const withheld = adapted.flatMap(({ revealed }) => revealed.map(formatPlace));
  return { ...restore, lostHosts: [...withheld, ...(stranded === undefined ? [] : places)] };
}

/**
 * Returns warnings about the restrictions, the hosts and the ports of the release.
 *
 * @throws ServiceError if it could not be deployed now
 */
export function checkRelease(
  situation: Situation,
  restore: ProjectRestore,
  files: ReleaseFiles,
  isForced = false,
): string[] {
  const { view } = situation;
  const unused = explainUnusedVolume(view, restore, files.saved);
  if (unused !== undefined && !isForced) throw new ServiceError(unused);
  const { records, places, stranded, adapted } = rehearse(situation, restore, files);
  const loss = `no service would answer at ${places.join(", ")}`;
  if (stranded !== undefined && !isForced)
    throw new ServiceError(
      `${loss}, because the restore destroys the service that is there, and only a deploy can move it to ${stranded}. Add --force, and deploy the earlier files afterwards`,
    );
  const untouched = view.listedServices().filter(({ name }) => !restore.services.includes(name));
  const lostPorts = files.saved.flatMap((one) => explainLostWayIn(view, one, [...untouched, ...records]) ?? []);
  if (lostPorts.length > 0 && !isForced)
    throw new ServiceError(`${lostPorts[0]}. Add --force, and deploy the earlier files afterwards`);
  const reopened = [
    ...describeReopened(view, restore.project, records),
    ...describeStrayPaths(view, files.saved, records),
  ];
  if (reopened.length > 0 && !isForced)
    throw new ServiceError(`${reopened.join(". ")}. Add --force to accept that, or restore single volumes`);
  const rules = listWantedRules([...untouched, ...records]);
  const ofRevealed = adapted.flatMap(({ proposal, revealed }) => {
    const unknown = [...revealed, ...listUncovered(view, files.saved, proposal, rules)].map(formatPlace);
    const text = `the earlier version of ${proposal.name} would answer at ${unknown.join(", ")}, which it has never served`;
    return unknown.length === 0 ? [] : text;
  });
  if (ofRevealed.length > 0 && !isForced)
    throw new ServiceError(`${ofRevealed.join(". ")}. Add --force to accept that, or first deploy without those hosts`);
  const endedPage = explainEndedPage(view, [...untouched, ...records]);
  if (endedPage !== undefined && !isForced) throw new ServiceError(endedPage);
  const ofRedirect = explainBrokenRedirect(view, restore.project, [...untouched, ...records]);
  if (ofRedirect !== undefined && !isForced)
    throw new ServiceError(`${ofRedirect}. Add --force, and deploy the earlier files afterwards`);
  const ofIdle = explainIdleDependency(view, files.saved, [...untouched, ...records]);
  if (ofIdle !== undefined && !isForced)
    throw new ServiceError(`${ofIdle}. Add --force, and start that service afterwards`);
  const unrestored = [
    ...describeMigratedSince(view, restore, files.saved),
    ...describeForeignVolumes(view, restore, files.saved),
  ];
  if (unrestored.length > 0 && !isForced)
    throw new ServiceError(`${unrestored.join(". ")}. Add --force to accept that, or restore single volumes`);
  const endedLogs = files.saved.flatMap((one) => describeEndOfLog(view, one));
  const lostHosts = places.length === 0 ? [] : [loss];
  const ofReturning = [...reopened, ...ofRevealed, ...describeIdle(view, restore.project, records)];
  return [
    ...records.flatMap(describeAmendments),
    ...lostHosts,
    ...lostPorts,
    ...[unused, endedPage, ofRedirect, ofIdle].filter((text) => text !== undefined),
    ...ofReturning,
    ...unrestored,
    ...endedLogs,
  ];
}

/** Returns the next transaction of the phase `releasing`. @throws ServiceError */
export function planRelease(
  situation: Situation,
  restore: ProjectRestore,
  files: ReleaseFiles,
): { conditions: Condition[]; writes: Write[] } {
  const { view, nowMs } = situation;
  const guards = [view.unchanged("cluster", "serial"), view.unchanged("restore", restore.project)];
  const serial = view.putSingle("serial", {});
  const mustReturn = (name: string, content: string) => {
    const present = view.get("secret", name);
    if (present === undefined) return true;
    // The operator may have set it again since the recovery began.
    const isReturning = Object.hasOwn(restore.secrets ?? {}, name);
    return isReturning && present.content !== content && present.updatedMs < restore.createdMs;
  };
  const needed = listReturning(restore).length > 0 ? view.get("saved", restore.release ?? "")?.secrets : {};
  const secrets = Object.entries({ ...needed, ...restore.secrets })
    .filter(([name, content]) => mustReturn(name, content))
    .map(([name, content]) => view.put("secret", name, { content, updatedMs: nowMs }));
  if (secrets.length > 0) return { conditions: guards, writes: [...secrets.slice(0, SECRETS_MAX), serial] };
  const { conditions, writes, left } = planBatch(situation, restore, files, false);
  const noted = noteLostHosts(situation, restore, files);
  const next: ProjectRestore =
    left.length > 0
      ? { ...noted, remaining: left }
      : { ...noted, phase: "starting", remaining: undefined, heldServices: undefined };
  return {
    conditions: [...guards, ...conditions],
    writes: [...writes, view.put("restore", restore.project, next)],
  };
}
