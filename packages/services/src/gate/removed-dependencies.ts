// A deploy can remove a service, or one of its names. Earlier code that calls it would then run, but could not do its work.
import { nameInProject, ServiceError, type Spec } from "@keelson/service-records/schemas";
import { findRelease, isPartOf, listStoredReleases, readOwn } from "../core/catalog.ts";
import { findDependencies } from "../core/dependencies.ts";
import { type ListDirect, listNeeded } from "../core/graph.ts";
import { findReleasedCode } from "../core/revisions.ts";
import { getsNewCode, isRunning } from "./cut-off.ts";
import { explainIdleDependency } from "./idle-dependencies.ts";
import { isLive, type NextState } from "./next-state.ts";

/** Refuses a rollback that would start such code, and a deploy whose failure would. @throws ServiceError */
export function checkRemovedDependencies(next: NextState): void {
  if (next.author === "command" && next.consent.isForced !== true) checkReturn(next);
  if (next.author !== "deploy") return;
  checkUntriedPruning(next);
  checkDroppedNames(next);
}

/** Returns the servers that a service calls. If it waits for a migration, it uses the database of that migration. */
function listCalled(next: NextState, name: string, listDirect: ListDirect): string[] {
  const isJob = (one: string) => (next.find(one) ?? next.view.get("pruned", one))?.wanted.runtime.isJob === true;
  const needed = listNeeded(name, (one) => (one === name || isJob(one) ? listDirect(one) : []));
  return needed.filter((one) => !isJob(one));
}

const listPresentlyCalled = (next: NextState, name: string): string[] =>
  listCalled(next, name, (one) => findDependencies(next.view, one));

type Named = Pick<Spec, "settings">;

/** Returns the names under which the other services of a project can call one. */
function listNames(project: string, service: string, { settings }: Named): string[] {
  const { aliases, localNames = [], networks = [] } = settings;
  const ofNetworks = networks.flatMap((network) => network.aliases ?? []);
  const own = nameInProject(project, service);
  // Every Compose service also has the name that Swarm would give it, whether anybody uses that or not.
  const chosen = aliases.filter((alias) => alias !== `${project}_${own}`);
  return [own, ...chosen, ...localNames, ...ofNetworks];
}

/** Returns a name that some services have had, and that no service of their project has in the next state. */
function findLostName(
  next: NextState,
  project: string,
  services: readonly string[],
  findEarlier: (service: string) => Named | undefined,
): string | undefined {
  const members = next.list().filter((record) => isPartOf(record, project));
  const present = members.flatMap(({ name, wanted }) => listNames(project, name, wanted));
  const earlier = services.flatMap((service) => {
    const named = findEarlier(service);
    return named === undefined ? [] : listNames(project, service, named);
  });
  return earlier.find((name) => !present.includes(name));
}

function checkReturn(next: NextState): void {
  const ofIdle = explainIdleDependency(next.view, next.consent.together ?? [], next.list());
  if (ofIdle !== undefined) throw new ServiceError(`${ofIdle}. Add --force, and start that service afterwards`);
  const returning = (next.consent.together ?? []).map(({ name }) => name);
  for (const { name, runtime, code } of next.proposals.values()) {
    const record = next.get(name);
    if (!returning.includes(name) || !getsNewCode(record)) continue;
    const releases = listStoredReleases(next.view, runtime.project);
    const release = releases.findLast(({ services }) => findReleasedCode(record, readOwn(services, name)) === code);
    const findEarlier = (service: string) => readOwn(release?.services ?? {}, service);
    const called = listCalled(next, name, (one) => findEarlier(one)?.dependsOn);
    // It is no worse off if its present version lacks the same service.
    const lacking = listPresentlyCalled(next, name).filter((one) => !isLive(next.find(one)));
    const others = called.filter((one) => !returning.includes(one) && !lacking.includes(one));
    const missing = findLostName(next, runtime.project, others, findEarlier);
    if (missing !== undefined)
      throw new ServiceError(
        `this version of ${name} may call ${missing}, but no service has that name any more. Roll back the whole project, or deploy the earlier files. If it works without ${missing}, add --force`,
      );
  }
}

/**
 * An orphan stops at once if another service needs its volume or its port. A service that stays drops an alias as soon
 * as its own deploy has ended. No revert of a client brings either back.
 */
function checkDroppedNames(next: NextState): void {
  for (const { name, runtime } of next.proposals.values()) {
    const record = next.get(name);
    if (!record.mayRevert || !getsNewCode(record) || !isRunning(record)) continue;
    const called = listPresentlyCalled(next, name);
    const findEarlier = (service: string) => {
      const present = next.view.listedService(service);
      return isLive(present) ? present.wanted : undefined;
    };
    const missing = findLostName(next, runtime.project, called, findEarlier);
    if (missing !== undefined)
      throw new ServiceError(
        `if this deploy fails, the running version of ${name} cannot reach ${missing}, because no service would have that name. Keep it as an alias until the new version runs, or add --no-revert to accept the risk`,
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
