// A rollback or a restore brings back the earlier redirects, but keeps today's hosts. Together they may lead nowhere.
import { type HostRule, listEnclosing } from "@keelson/proxy/core";
import type { ServiceView } from "@keelson/service-records/core";
import type { ServiceRecord } from "@keelson/service-records/schemas";
import { listStoredReleases } from "../../core/catalog.ts";
import { formatPlace, listWantedRules, type Place, parseTarget } from "../../traffic/core/host-settings.ts";

/**
 * Says which redirect would begin to lead in a circle, or to a host that the project has given up.
 *
 * @param result all services as the return to an earlier state would leave them
 */
export function explainBrokenRedirect(
  view: ServiceView,
  project: string,
  result: readonly ServiceRecord[],
): string | undefined {
  const after = listWantedRules(result);
  const redirecting = after.filter(({ redirect }) => redirect !== undefined);
  if (redirecting.length === 0) return undefined;
  const before = listWantedRules(view.listedServices());
  const states = listStoredReleases(view, project).flatMap(({ services }) => Object.values(services));
  const former = states.flatMap(({ settings }) => settings.hosts);
  for (const place of redirecting) {
    const problem = followRedirects(after, place, former);
    if (problem !== undefined && followRedirects(before, place, former) === undefined)
      return `${formatPlace(place)} would redirect ${problem}`;
  }
  return undefined;
}

/** Returns where a visitor gets lost, as the end of a sentence. `former` are the hosts that were once served. */
function followRedirects(rules: readonly HostRule[], start: Place, former: readonly Place[]): string | undefined {
  const passed = new Set<HostRule>();
  let rule = listEnclosing(rules, start)[0];
  while (rule?.redirect !== undefined) {
    if (passed.has(rule)) return "in a circle";
    passed.add(rule);
    const target = parseTarget(rule.redirect.to);
    rule = listEnclosing(rules, target)[0];
    if (rule === undefined && listEnclosing(former, target).length > 0)
      return `to ${formatPlace(target)}, which no service has any more`;
  }
  return undefined;
}
