// Earlier code may have relied on a list of the service above it. A rollback or a restore brings that list back even without that service.
import { ACCESS_KINDS, type AccessKind, findGuard, type HostRule, listEnclosing } from "@keelson/proxy/core";
import type { ServiceView } from "@keelson/service-records/core";
import type { ForeignGuard, SavedService, Settings } from "@keelson/service-records/schemas";
import { listDeployments, readOwn } from "../../core/catalog.ts";
import { listMembers, type PastRelease } from "../../core/history.ts";
import type { Proposal } from "../../core/proposal.ts";
import { markCopies, mergeCopies } from "../../gate/amendments.ts";
import { guardPlace } from "../../gate/exposure.ts";
import { listHostRules } from "../../traffic/core/host-rules.ts";
import { buildRules, listWantedRules } from "../../traffic/core/host-settings.ts";

/** Returns the rules of other projects from which a project inherits a list now, or undefined if there are none. */
export function listForeignGuards(view: ServiceView, project: string): ForeignGuard[] | undefined {
  const members = new Set(listMembers(view, project).map(({ name }) => name));
  const rules = listHostRules(view.listedServices());
  const own = rules.filter(({ service }) => members.has(service));
  const guards = own.flatMap((rule) => ACCESS_KINDS.flatMap((kind) => findGuard(rules, rule, kind) ?? []));
  const foreign = [...new Set(guards)].filter(({ service }) => !members.has(service));
  if (foreign.length === 0) return undefined;
  return foreign.map((rule) => ({ ...guardPlace(rule, rule), service: rule.service }));
}

/** Gives the services of a rollback the lists that they have inherited in a release, and that no service provides now. */
export function addLostLists(
  view: ServiceView,
  services: readonly Proposal[],
  releases: readonly PastRelease[],
  number: number,
): Proposal[] {
  const release = releases.find((one) => one.number === number);
  // Rollbacks and restores have a cause.
  const deploys = releases.filter((one) => one.number <= number && one.cause === undefined);
  const ofProject = Object.entries(release?.services ?? {}).flatMap(([name, { settings }]) =>
    settings === undefined ? [] : buildRules(name, settings),
  );
  const following = releases.find((one) => one.number > number);
  const earlier = [...ofProject, ...(following?.deployment?.inherited ?? [])];
  return services.map((proposal) => {
    const settings = copyLists(view, proposal, services, earlier);
    const source = deploys.findLast(({ deployment }) => Object.hasOwn(deployment?.services ?? {}, proposal.name));
    const asked = readOwn(source?.services ?? {}, proposal.name)?.settings ?? proposal.settings;
    return { ...proposal, settings, amendments: markCopies(settings, listCopies(asked, settings)) };
  });
}

/** Does the same for one of the saved services of a restore point, whose release has some number. */
export function restoreLostLists(
  view: ServiceView,
  service: SavedService,
  all: readonly SavedService[],
  number: number,
): Pick<Proposal, "settings" | "amendments"> {
  const following = listDeployments(view, service.runtime.project).find(({ release }) => release > number);
  const ofProject = all.flatMap(({ name, settings }) => buildRules(name, settings));
  const settings = copyLists(view, service, all, [...ofProject, ...(following?.inherited ?? [])]);
  const copied = mergeCopies(service.copied, listCopies(service.settings, settings));
  return { settings, amendments: markCopies(settings, copied) };
}

/** Returns the lists that a service has only as copies of inherited ones. A later restriction above must narrow them. */
function listCopies(asked: Settings, settings: Settings) {
  const rules = buildRules("", settings);
  const own = buildRules("", asked);
  return asked.hosts.flatMap((place) => {
    const isCopy = (kind: AccessKind) =>
      findGuard(own, place, kind) === undefined && findGuard(rules, place, kind) !== undefined;
    return ACCESS_KINDS.filter(isCopy).map((kind) => ({ ...place, kind }));
  });
}

type Named = Pick<Proposal, "name">;

/** `earlier` has the rules of that time. `returning` are the services that get their earlier settings back. */
function copyLists(
  view: ServiceView,
  { name, settings }: Pick<Proposal, "name" | "settings">,
  returning: readonly Named[],
  earlier: readonly HostRule[],
): Settings {
  const rules = [...buildRules(name, settings), ...earlier.filter(({ service }) => service !== name)];
  const present = listWantedRules(view.listedServices());
  let { logins, allowedClients } = settings;
  for (const scope of settings.hosts) {
    const places = present.filter(({ service, prefix }) => service === name && prefix === scope.prefix);
    const findLost = (kind: AccessKind) => {
      const guard = findGuard(rules, scope, kind);
      if (guard === undefined || guard.service === name) return undefined;
      const isReturning = returning.some((one) => one.name === guard.service);
      return stillGuards(present, { guard: guard.service, kind, isReturning }, places) ? undefined : guard;
    };
    const users = findLost("logins")?.logins?.map((login) => ({ ...login, scope }));
    if (users !== undefined) logins = [...(logins ?? []), ...users];
    const networks = findLost("allowedClients")?.allowedClients?.map((network) => ({ network, scope }));
    if (networks !== undefined) allowedClients = [...(allowedClients ?? []), ...networks];
  }
  return { ...settings, logins, allowedClients };
}

/** Reports whether some of today's places will still inherit a list from the service that has provided it. */
function stillGuards(
  present: readonly HostRule[],
  { guard, kind, isReturning }: { readonly guard: string; readonly kind: AccessKind; readonly isReturning: boolean },
  places: readonly HostRule[],
): boolean {
  const own = present.filter(({ service }) => service === guard);
  const isGuarded = (place: HostRule) => findGuard(present, place, kind) !== undefined;
  if (!isReturning) return own.some((rule) => rule[kind] !== undefined) && places.every(isGuarded);
  // It gets its lists back on the hosts that it has today, or had before it was pruned.
  return own.length === 0 || places.every((place) => isGuarded(place) || listEnclosing(own, place).length > 0);
}
