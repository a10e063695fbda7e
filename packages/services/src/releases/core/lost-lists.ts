// Earlier code may have relied on a list of the service above it. A rollback brings that list back even without that service.
import { ACCESS_KINDS, type AccessKind, findGuard, type HostRule } from "@keelson/proxy/core";
import type { ServiceView } from "@keelson/service-records/core";
import type { ForeignGuard, Settings } from "@keelson/service-records/schemas";
import { readOwn } from "../../core/catalog.ts";
import { listMembers, type PastRelease } from "../../core/history.ts";
import type { Proposal } from "../../core/proposal.ts";
import { markCopies } from "../../gate/amendments.ts";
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
  const isReturning = (name: string) => services.some((one) => one.name === name);
  const present = listWantedRules(view.listedServices());
  const isLost = ({ service }: HostRule, kind: AccessKind) =>
    !isReturning(service) && !present.some((rule) => rule.service === service && rule[kind] !== undefined);
  const ofProject = Object.entries(release?.services ?? {}).flatMap(([name, { settings }]) =>
    settings === undefined ? [] : buildRules(name, settings),
  );
  const following = releases.find((one) => one.number > number);
  const earlier = [...ofProject, ...(following?.deployment?.inherited ?? [])];
  return services.map((proposal) => {
    const others = earlier.filter(({ service }) => service !== proposal.name);
    const rules = [...buildRules(proposal.name, proposal.settings), ...others];
    const settings = copyLists(proposal.settings, rules, isLost);
    const source = deploys.findLast(({ deployment }) => Object.hasOwn(deployment?.services ?? {}, proposal.name));
    const asked = readOwn(source?.services ?? {}, proposal.name)?.settings ?? proposal.settings;
    return { ...proposal, settings, amendments: markCopies(settings, listCopies(asked, settings)) };
  });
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

function copyLists(
  settings: Settings,
  rules: readonly HostRule[],
  isLost: (guard: HostRule, kind: AccessKind) => boolean,
): Settings {
  let { logins, allowedClients } = settings;
  for (const scope of settings.hosts) {
    const findLost = (kind: AccessKind) => {
      const guard = findGuard(rules, scope, kind);
      return guard !== undefined && isLost(guard, kind) ? guard : undefined;
    };
    const users = findLost("logins")?.logins?.map((login) => ({ ...login, scope }));
    if (users !== undefined) logins = [...(logins ?? []), ...users];
    const networks = findLost("allowedClients")?.allowedClients?.map((network) => ({ network, scope }));
    if (networks !== undefined) allowedClients = [...(allowedClients ?? []), ...networks];
  }
  return { ...settings, logins, allowedClients };
}
