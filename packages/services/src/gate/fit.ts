// The rule: code starts only on data that it fits.
//
// The data has the form that its migrations have given it. Code fits if a release has listed it together with the
// migration that has last run. It also fits the next migration, because it was still serving while that one ran.

import type { ServiceView } from "@keelson/service-records/core";
import { type ReleaseRecord, ServiceError, type ServiceRecord, type Spec } from "@keelson/service-records/schemas";
import { findDeployment, findRelease, listStoredReleases, nameRelease, readOwn } from "../core/catalog.ts";
import { listEarlier } from "../core/graph.ts";
import { readPreviousCode } from "../core/older-versions.ts";
import { findRunningSpec, wantsReplicas } from "../core/progress.ts";
import { findCode, findReleasedCode, hasRun, isMigration } from "../core/revisions.ts";
import { hasReturnedToBefore } from "../data/core/migration-runs.ts";
import { advance } from "../replicas/core/rollout/states.ts";
import { keepMigrationsAbandoned } from "./abandoned.ts";
import type { NextState } from "./next-state.ts";

/** Fails a rollout that would start without its migration, and refuses such a command. @throws ServiceError */
export function keepCodeOnItsData(next: NextState): void {
  if (next.consent.isForced === true) return;
  keepMigrationsAbandoned(next);
  for (const { name, before, after } of next.listDifferences()) {
    if (before !== undefined && after !== undefined && isRevertToMisfit(next.view, before, after)) {
      next.put(advance({ ...before, mayRevert: false }, "fail", after.failure));
      continue;
    }
    if (after === undefined || !asksForOtherCode(before, after)) continue;
    if (next.author === "deploy") {
      checkSkippedMigration(next, after);
      continue;
    }
    const isWaiting = after.after.length > 0;
    // A rollback makes a release, which would later count as the user's word that the code fits.
    const isAdjusted = hasSameWantedCode(before, after) && before?.wanted.release === after.wanted.release;
    if (isWaiting && (next.author === "controller" || isAdjusted)) continue;
    if (next.author === "controller" && !isRecorded(next.view, after)) continue;
    const reason = explainMisfit(next.view, after, after.wanted.revision, {
      findSpec: isWaiting ? findComingSpec : findRunningSpec,
      countsRestores: next.author === "command",
    });
    if (reason === undefined) continue;
    if (next.author === "command")
      throw new ServiceError(
        `this version of ${name} may not understand the data, because ${reason}. Deploy its files, or restore the project. To roll back anyway, add --force`,
      );
    if (before?.phase === "deploying") next.put(advance(before, "fail", { reason }));
    else next.withdraw(name);
  }
}

/** The good code was not serving during this deploy if it had already missed the one before, so it may not fit. */
function isRevertToMisfit(view: ServiceView, before: ServiceRecord, after: ServiceRecord): boolean {
  if (before.phase !== "deploying" || !after.isReverted || hasSameWantedCode(before, after)) return false;
  const { runtime, release = 0 } = before.wanted;
  const released = readOwn(findRelease(view, runtime.project, release)?.services ?? {}, before.name);
  return released?.previousCode === null && explainMisfit(view, after, after.wanted.revision) !== undefined;
}

/** A deploy may bring any code, except that new code may not leave out a migration that has failed. @throws ServiceError */
function checkSkippedMigration({ view, consent }: NextState, service: ServiceRecord): void {
  const releases = listStoredReleases(view, service.wanted.runtime.project);
  if (hasRun(service, findCode(service, service.wanted.revision))) return;
  const named = [...(consent.together ?? []).map(({ name }) => name), ...(consent.orphans ?? [])];
  const isSkipped = (migration: ServiceRecord) => {
    const attempt = releases.find(({ number }) => number === findDeployment(view, migration)?.release);
    if (attempt === undefined || named.includes(migration.name) || migration.phase === "deploying") return false;
    // The user has given up a migration that is pruned or destroyed.
    if (view.get("service", migration.name) !== migration) return false;
    return !hasPresentForm(releases, attempt, migration, findRunningSpec);
  };
  const skipped = listMigrations(view, releases.at(-1), service.name).find(isSkipped);
  if (skipped !== undefined)
    throw new ServiceError(
      `${service.name} needs the migration ${skipped.name}, whose last deploy has failed. Deploy them together`,
    );
}

/** Refuses to run a job by hand whose deploy has failed because of a migration. @throws ServiceError */
export function checkManualRun(view: ServiceView, job: ServiceRecord): void {
  const { name, wanted } = job;
  // A start or a new secret ends `isReverted`, but does not bring the deployed code back.
  const deployed = findCode(job, readOwn(findDeployment(view, job)?.services ?? {}, name)?.revision);
  const isReverted = job.isReverted || (deployed !== undefined && deployed !== findCode(job, wanted.revision));
  if (isReverted && isMigration(wanted))
    throw new ServiceError(
      `the last deploy of ${name} has failed, so this would run its previous revision. Deploy the project again`,
    );
  const reason = hasRun(job, findCode(job, wanted.revision)) ? undefined : explainMisfit(view, job, wanted.revision);
  if (reason !== undefined)
    throw new ServiceError(`${name} may not understand the data, because ${reason}. Deploy the project again`);
}

const hasSameWantedCode = (before: ServiceRecord | undefined, after: ServiceRecord): boolean =>
  before !== undefined && findCode(before, before.wanted.revision) === findCode(after, after.wanted.revision);

/** Returns the spec of a migration that counts for the data. */
type FindSpec = (migration: ServiceRecord) => Spec | undefined;

/** Code that waits for a migration will find the data as that leaves it. */
const findComingSpec: FindSpec = (migration) =>
  migration.phase === "deploying" ? migration.wanted : findRunningSpec(migration);

/** Reports whether a service is to start other code than it has last run or is already starting. */
function asksForOtherCode(before: ServiceRecord | undefined, after: ServiceRecord): boolean {
  if (after.phase === "destroying") return false;
  if (before === undefined) return true;
  const code = findCode(after, after.wanted.revision);
  const allowed = [
    before.lastRun === undefined ? before.good : undefined,
    before.after.length === 0 ? before.wanted : undefined,
  ];
  return !allowed.some((spec) => spec !== undefined && findCode(before, spec.revision) === code);
}

/** A large deploy stores its release in its last transaction. Until then, nothing is known about its code. */
const isRecorded = (view: ServiceView, { wanted }: ServiceRecord): boolean =>
  wanted.release !== undefined && findRelease(view, wanted.runtime.project, wanted.release) !== undefined;

interface FitOptions {
  readonly findSpec?: FindSpec;
  /** Whether a restore that has undone a migration is a reason. The user has accepted that for the code of its time. */
  readonly countsRestores?: boolean;
  /** Whether the code must have been released with the last migration, and not merely have come before it. */
  readonly isExact?: boolean;
}

/** Returns why a revision of a service may not fit the present data, or undefined if it does. */
export function explainMisfit(
  view: ServiceView,
  service: ServiceRecord,
  revision: number,
  { findSpec = findRunningSpec, countsRestores = false, isExact = false }: FitOptions = {},
): string | undefined {
  const code = findCode(service, revision);
  const releases = listStoredReleases(view, service.wanted.runtime.project);
  const own = releases.filter((release) => readCode(release, service) === code);
  const witnessed = releases.filter((release, i) => hasExistedDuring(view, service, release, releases[i - 1]));
  const following = witnessed.filter((release) => readPreviousCode(releases, release, service) === code);
  // A pruned service is missing from the latest release.
  const listing = releases.filter(({ services }) => Object.hasOwn(services, service.name));
  // A rollback or a restore, which has a cause, brings back the earlier dependencies.
  const deployed = listing.findLast(({ cause }) => cause === undefined);
  const needed = [own.at(-1), listing.at(-1), deployed].flatMap((release) =>
    listMigrations(view, release, service.name),
  );
  // A release also lists the services that it has left alone, which proves nothing about code that has never run.
  const isProof = (release: ReleaseRecord, migration: ServiceRecord) =>
    hasRun(service, code) || hasDeployed(release, service) || hasDeployedAlone(view, release, migration);
  const fits = (migration: ServiceRecord, candidates: readonly ReleaseRecord[]) =>
    candidates.some((one) => isProof(one, migration) && hasPresentForm(releases, one, migration, findSpec));
  const misfit = needed.find((migration) => !fits(migration, isExact ? own : [...own, ...following]));
  if (misfit !== undefined) return `it has never run with the migration that ${misfit.name} has last completed`;
  if (!countsRestores) return undefined;
  // Only the code from before a migration fits the data from before it.
  const isOlder = (migration: ServiceRecord) => own.some((one) => !hasPresentForm(releases, one, migration, findSpec));
  const undone = needed.find((migration) => isUndone(view, migration, releases.at(-1)) && !isOlder(migration));
  return undone && `a restore has returned it to before the last run of ${undone.name}`;
}

/** A release lacks the services that it prunes, but they still run during its migration. So do those of a failed prune. */
function hasExistedDuring(
  view: ServiceView,
  { name }: ServiceRecord,
  release: ReleaseRecord,
  previous: ReleaseRecord | undefined,
): boolean {
  const deployment = view.get("deployment", nameRelease(release.project, release.number));
  return [release.services, previous?.services, deployment?.orphans].some((names) => Object.hasOwn(names ?? {}, name));
}

/** Reports whether a volume of a migration, or of a service that it needs, lacks what that migration has done. */
function isUndone(view: ServiceView, migration: ServiceRecord, release: ReleaseRecord | undefined): boolean {
  if (migration.phase === "deploying" || migration.wanted.settings.replicas === 0) return false;
  const names = listEarlier(migration.name, (name) => readOwn(release?.services ?? {}, name)?.dependsOn);
  const paths = [migration.name, ...names].flatMap((name) => view.listedService(name)?.wanted.writes ?? []);
  const volumes = [...view.all("volume").values()].filter(({ path, isRemoved }) => !isRemoved && paths.includes(path));
  return volumes.some((volume) => hasReturnedToBefore(volume, migration));
}

/**
 * Returns the spec for a one-off command. That is the wanted one, unless its code still lacks its migration.
 *
 * @throws ServiceError if the code that has last run does not fit the data either
 */
export function chooseOneOffSpec(view: ServiceView, service: ServiceRecord): Spec {
  const { name, wanted } = service;
  const running = findRunningSpec(service);
  const explain = ({ revision }: Spec) =>
    revision === running?.revision && wantsReplicas(service) ? undefined : explainMisfit(view, service, revision);
  const reason = explain(wanted);
  if (reason === undefined) return wanted;
  if (running !== undefined && explain(running) === undefined) return running;
  throw new ServiceError(
    `${name} may not understand the data, because ${reason}. Deploy the project until its migration succeeds, or run the command in the migration's service`,
  );
}

const hasDeployed = ({ number }: ReleaseRecord, { wanted, history }: ServiceRecord): boolean =>
  wanted.release === number || history.some(({ release }) => release === number);

/** A migration that is deployed without any of its clients is meant for the code that they already have. */
function hasDeployedAlone(view: ServiceView, release: ReleaseRecord, migration: ServiceRecord): boolean {
  const names = Object.keys(release.services);
  const clients = names.filter((name) => readOwn(release.services, name)?.dependsOn?.includes(migration.name));
  const records = clients.flatMap((name) => view.listedService(name) ?? []);
  return hasDeployed(release, migration) && !records.some((client) => hasDeployed(release, client));
}

const readCode = (release: ReleaseRecord, service: ServiceRecord): string | undefined =>
  findReleasedCode(service, readOwn(release.services, service.name));

/** Returns the migrations that a service needs in a release, directly or through other services. */
function listMigrations(view: ServiceView, release: ReleaseRecord | undefined, service: string): ServiceRecord[] {
  const names = listEarlier(service, (name) => readOwn(release?.services ?? {}, name)?.dependsOn);
  // What a pruned migration has done is still in the data, or else a restore has taken it back.
  const find = (name: string) => {
    const record = view.get("service", name);
    return record !== undefined && record.phase !== "destroying" ? record : view.get("pruned", name);
  };
  const records = names.map(find).filter((record) => record !== undefined);
  return records.filter(({ wanted }) => isMigration(wanted));
}

/** Reports whether a release lists the code that a migration has last run, has turned it off, or came after its removal. */
function hasPresentForm(
  releases: readonly ReleaseRecord[],
  release: ReleaseRecord,
  migration: ServiceRecord,
  findSpec: FindSpec,
): boolean {
  const later = releases.slice(releases.indexOf(release));
  if (!later.some(({ services }) => Object.hasOwn(services, migration.name))) return true;
  if (readOwn(release.services, migration.name)?.settings.replicas === 0) return true;
  return readCode(release, migration) === findCode(migration, findSpec(migration)?.revision);
}
