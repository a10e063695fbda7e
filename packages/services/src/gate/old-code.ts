// Old code may rely on the lists that it has, wherever those come from. So the gate stores them when a command begins to
// replace or destroy that code, and the ingress enforces them until it is gone.
import { type HostRule, listEnclosing, resolveAccess } from "@keelson/proxy/core";
import type { ServiceRecord } from "@keelson/service-records/schemas";
import { exceeds, intersectAccess } from "../traffic/core/access/access-lists.ts";
import { hasOldReplicas, isOnTrial, listHostRules } from "../traffic/core/host-rules.ts";
import { guardPlace } from "./exposure.ts";
import { type Difference, isLive, type NextState } from "./next-state.ts";

export function noteAdmitted(next: NextState): void {
  const isBeginning = ({ name, before, after }: Difference) =>
    isLive(before) && after !== undefined && hasOldReplicas(after) && (next.proposals.has(name) || !isLive(after));
  const differences = next.listDifferences();
  const rules = differences.some(isBeginning) ? listHostRules(next.view.listedServices()) : [];
  for (const difference of differences) {
    const { name, before, after } = difference;
    if (after === undefined) continue;
    const isGoingOn = before !== undefined && hasOldReplicas(before) && hasOldReplicas(after);
    if (isBeginning(difference)) next.update(name, { admitted: listAdmitted(rules, after) });
    else if (after.admitted !== undefined && !isGoingOn) next.update(name, { admitted: undefined });
  }
}

/** The lists of another service's deploy also apply to old code. If that deploy is reverted, they stay for this one. */
export function keepAdmitted(next: NextState, before: readonly HostRule[]): void {
  const after = listHostRules(next.list());
  const opened = before.filter(
    (rule) =>
      listEnclosing(after, rule)[0]?.service === rule.service &&
      exceeds(resolveAccess(after, rule), resolveAccess(before, rule)),
  );
  for (const name of new Set(opened.map(({ service }) => service))) {
    const record = next.get(name);
    if (isOnTrial(record) && record.good !== undefined) next.update(name, { admitted: listAdmitted(before, record) });
  }
}

/** Returns who can reach a service, or undefined if everybody can wherever it may answer. */
function listAdmitted(rules: readonly HostRule[], { name, good }: ServiceRecord): ServiceRecord["admitted"] {
  const own = rules.filter(({ service }) => service === name);
  const admitted = [];
  for (const rule of rules) {
    const [nearest] = listEnclosing(own, rule);
    if (nearest === undefined) continue;
    // The path of another service falls to this one if that gives it up.
    admitted.push(guardPlace(rule, intersectAccess(resolveAccess(rules, rule), resolveAccess(rules, nearest))));
  }
  const hasList = admitted.some(({ logins, allowedClients }) => (logins ?? allowedClients) !== undefined);
  const hasClosedHost = good?.settings.hosts.some((place) => listEnclosing(own, place).length === 0);
  return hasList || hasClosedHost ? admitted : undefined;
}
