// Earlier code may have relied on a list of the service above it. A rollback brings that list back even without that service.
import { type AccessKind, findGuard, type HostRule } from "@keelson/proxy/core";
import type { ServiceView } from "@keelson/service-records/core";
import type { Settings } from "@keelson/service-records/schemas";
import type { PastRelease } from "../../core/history.ts";
import type { Proposal } from "../../core/proposal.ts";
import { buildRules, listWantedRules } from "../../traffic/core/host-settings.ts";

/** Gives the services of a rollback the lists that they have inherited in a release, and that no service provides now. */
export function addLostLists(
  view: ServiceView,
  services: readonly Proposal[],
  release: PastRelease | undefined,
): Proposal[] {
  const isReturning = (name: string) => services.some((one) => one.name === name);
  const present = listWantedRules(view.listedServices());
  const isLost = ({ service }: HostRule, kind: AccessKind) =>
    !isReturning(service) && !present.some((rule) => rule.service === service && rule[kind] !== undefined);
  const earlier = Object.entries(release?.services ?? {}).flatMap(([name, { settings }]) =>
    settings === undefined ? [] : buildRules(name, settings),
  );
  return services.map((proposal) => {
    const others = earlier.filter(({ service }) => service !== proposal.name);
    const rules = [...buildRules(proposal.name, proposal.settings), ...others];
    return { ...proposal, settings: copyLists(proposal.settings, rules, isLost) };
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
