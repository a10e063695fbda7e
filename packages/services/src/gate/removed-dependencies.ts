// A deploy can remove or rename a service. Earlier code that needs it would then run, but could not do its work.
import { nameInProject, ServiceError } from "@keelson/service-records/schemas";
import { findRelease, isPartOf, listStoredReleases, readOwn } from "../core/catalog.ts";
import { findDependencies } from "../core/dependencies.ts";
import { type ListDirect, listNeeded } from "../core/graph.ts";
import { findReleasedCode } from "../core/revisions.ts";
import { getsNewCode, isRunning } from "./cut-off.ts";
import { isLive, type NextState } from "./next-state.ts";

/** Refuses a rollback that would start such code, and a deploy whose failure would. @throws ServiceError */
export function checkRemovedDependencies(next: NextState): void {
  if (next.author === "command" && next.consent.isForced !== true) checkReturn(next);
  if (next.author !== "deploy") return;
  checkUntriedPruning(next);
  checkDisplaced(next);
}

/** Returns the servers that a service calls. If it waits for a migration, it uses the database of that migration. */
function listCalled(next: NextState, name: string, listDirect: ListDirect): string[] {
  const isJob = (one: string) => (next.find(one) ?? next.view.get("pruned", one))?.wanted.runtime.isJob === true;
  const needed = listNeeded(name, (one) => (one === name || isJob(one) ? listDirect(one) : []));
  return needed.filter((one) => !isJob(one));
}

const listPresentlyCalled = (next: NextState, name: string): string[] =>
  listCalled(next, name, (one) => findDependencies(next.view, one));

/** Reports whether a service is gone, and no other one of its project has its name as an alias. */
function isGone(next: NextState, project: string, name: string): boolean {
  if (isLive(next.find(name))) return false;
  const members = next.list().filter((record) => isPartOf(record, project));
  const aliases = members.flatMap(({ wanted: { settings } }) => [...settings.aliases, ...(settings.localNames ?? [])]);
  return !aliases.includes(nameInProject(project, name));
}

function checkReturn(next: NextState): void {
  const returning = (next.consent.together ?? []).map(({ name }) => name);
  for (const { name, runtime, code } of next.proposals.values()) {
    const record = next.get(name);
    if (!returning.includes(name) || !getsNewCode(record)) continue;
    const releases = listStoredReleases(next.view, runtime.project);
    const release = releases.findLast(({ services }) => findReleasedCode(record, readOwn(services, name)) === code);
    const called = listCalled(next, name, (one) => readOwn(release?.services ?? {}, one)?.dependsOn);
    // It is no worse off if its present version lacks the same service.
    const excused = [...returning, ...listPresentlyCalled(next, name)];
    const missing = called.find((one) => !excused.includes(one) && isGone(next, runtime.project, one));
    if (missing !== undefined)
      throw new ServiceError(
        `this version of ${name} needs ${missing}, which no longer exists. Roll back the whole project, or deploy the earlier files. If it works without ${missing}, add --force`,
      );
  }
}

/** An orphan stops at once if another service needs its volume or its port, and no revert brings it back. */
function checkDisplaced(next: NextState): void {
  if (next.pruned.size === 0) return;
  for (const { name, runtime } of next.proposals.values()) {
    const record = next.get(name);
    if (!record.mayRevert || !getsNewCode(record) || !isRunning(record)) continue;
    const displaced = listPresentlyCalled(next, name).filter((one) => next.pruned.has(one));
    const missing = displaced.find((one) => isGone(next, runtime.project, one));
    if (missing !== undefined)
      throw new ServiceError(
        `if this deploy fails, the running version of ${name} cannot reach ${missing}, which has to stop first. Keep that name as an alias until the new version runs, or add --no-revert to accept the risk`,
      );
  }
}

/** A deploy without replicas prunes at once, although its code may still fail and be reverted. */
function checkUntriedPruning(next: NextState): void {
  const orphans = next.listOrphans().map(({ name }) => name);
  for (const { name } of orphans.length === 0 ? [] : (next.consent.together ?? [])) {
    const { lastRun, wanted, mayRevert } = next.find(name) ?? {};
    if (lastRun === undefined || lastRun.revision === wanted?.revision || !mayRevert) continue;
    const release = findRelease(next.view, lastRun.runtime.project, lastRun.release ?? 0);
    const needed = readOwn(release?.services ?? {}, name)?.dependsOn ?? [];
    const orphan = needed.find((one) => orphans.includes(one) && isRunning(next.get(one)));
    if (orphan !== undefined)
      throw new ServiceError(
        `${name} has no replicas to try its new version, and the version that it would return to needs ${orphan}. Leave out --prune until ${name} has run, or destroy ${orphan} yourself`,
      );
  }
}
