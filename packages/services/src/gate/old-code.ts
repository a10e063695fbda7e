// Old code may rely on the ways to it and on the lists that it has, wherever those come from. So the gate stores them
// when a command begins to replace or destroy that code, and the ingress keeps to them until it is gone.
import { type HostRule, listEnclosing, resolveAccess } from "@keelson/proxy/core";
import { LIST_MAX, type ServiceRecord, type Ways } from "@keelson/service-records/schemas";
import { admitBoth, exceeds } from "../traffic/core/access/access-lists.ts";
import { hasOldReplicas, isOnTrial, listHostRules, readWays } from "../traffic/core/host-rules.ts";
import { buildRules } from "../traffic/core/host-settings.ts";
import { guardPlace } from "./exposure.ts";
import { type Difference, isLive, type NextState } from "./next-state.ts";

export function protectOldCode(next: NextState): void {
  const differences = next.listDifferences();
  const rules = differences.some((one) => isBeginning(next, one)) ? listHostRules(next.view.listedServices()) : [];
  for (const difference of differences) {
    const { name, before, after } = difference;
    if (after === undefined) continue;
    const isGoingOn = before !== undefined && hasOldReplicas(before) && hasOldReplicas(after);
    if (before !== undefined && isBeginning(next, difference))
      next.update(name, {
        admitted: listAdmitted(rules, name),
        ways: chooseWays(before, after),
        history: noteKeptLists(before, after),
      });
    else if ((after.admitted ?? after.ways) !== undefined && !isGoingOn)
      next.update(name, { admitted: undefined, ways: undefined });
  }
}

/** The ways of a rollback come from the earlier release. They must get the lists that the gate has kept since. */
export function renewWays(next: NextState): void {
  for (const difference of next.listDifferences()) {
    const { name, before, after } = difference;
    if (before !== undefined && after?.isRolledBack === true && isBeginning(next, difference))
      next.update(name, { ways: chooseWays(before, after) });
  }
}

/**
 * Reports whether a change begins to replace or destroy code. A deploy can also take over the replicas of a service
 * that is being destroyed.
 */
function isBeginning(next: NextState, { name, before, after }: Difference): boolean {
  if (before === undefined || after === undefined || !hasOldReplicas(after)) return false;
  return next.proposals.has(name) || (isLive(before) && !isLive(after));
}

/** The lists that a revert or a destroy has kept are in no release. So the history stores them for a rollback. */
function noteKeptLists({ good }: ServiceRecord, { history, wanted }: ServiceRecord): ServiceRecord["history"] {
  if (good?.release === undefined || good.release === wanted.release || !good.amendments?.kept.length) return history;
  const { hosts, logins, withoutLogin, allowedClients } = good.settings;
  const keptLists = { release: good.release, hosts, logins, withoutLogin, allowedClients };
  return history.map((entry) => (entry.revision === good.revision ? { ...entry, keptLists } : entry));
}

/** Returns the ways that a service keeps during a rollout, or undefined if they are those of its good spec. */
function chooseWays(before: ServiceRecord, after: ServiceRecord): Ways | undefined {
  const { wanted, good = wanted } = after;
  const isNewRelease = wanted.release !== before.wanted.release;
  // A restore has stopped all replicas before.
  if (isNewRelease && after.isRestored) return undefined;
  const present = selectWays(readWays(before));
  const ways = isNewRelease && after.isRolledBack ? narrowWays(selectWays(wanted.settings), present) : present;
  return JSON.stringify(ways) === JSON.stringify(selectWays(good.settings)) ? undefined : ways;
}

function selectWays({ hosts, redirects, stripPrefixes, logins, withoutLogin, allowedClients, listeners }: Ways): Ways {
  return { hosts, redirects, stripPrefixes, logins, withoutLogin, allowedClients, listeners };
}

/**
 * In a rollback, the code that returns gets its own redirects from the start. A port or a stripped prefix leads to
 * pages that one of the two versions may not want to show, so it needs both.
 */
function narrowWays(earlier: Ways, present: Ways): Ways {
  const rules = buildRules("", present);
  const stripPrefixes = buildRules("", earlier).flatMap(({ host, prefix, stripPrefixes: own = [] }) => {
    const scope = { host, prefix };
    const shared = own.filter((one) => listEnclosing(rules, scope)[0]?.stripPrefixes?.includes(one));
    return shared.map((one) => ({ scope, prefix: one }));
  });
  const isSame = JSON.stringify(earlier.stripPrefixes) === JSON.stringify(present.stripPrefixes);
  return {
    ...earlier,
    stripPrefixes: isSame ? earlier.stripPrefixes : stripPrefixes.slice(0, LIST_MAX),
    listeners: earlier.listeners.filter(({ port }) => present.listeners.some((one) => one.port === port)),
  };
}

/** The lists of a deploy also apply to old code. They stay if that deploy is reverted, or one of other services ends it. */
export function keepAdmitted(next: NextState, before: readonly HostRule[]): void {
  const after = listHostRules(next.list());
  const opened = before.filter(
    (rule) =>
      listEnclosing(after, rule)[0]?.service === rule.service &&
      exceeds(resolveAccess(after, rule), resolveAccess(before, rule)),
  );
  for (const name of new Set(opened.map(({ service }) => service))) {
    const record = next.get(name);
    if (next.author === "deploy" && next.consent.together?.some((one) => one.name === name)) continue;
    if (isOnTrial(record) && record.good !== undefined) next.update(name, { admitted: listAdmitted(before, name) });
  }
}

/** Returns who can reach a service, or undefined if everybody can. */
function listAdmitted(rules: readonly HostRule[], name: string): ServiceRecord["admitted"] {
  const own = rules.filter(({ service }) => service === name);
  const admitted = [];
  for (const rule of rules) {
    const [nearest] = listEnclosing(own, rule);
    if (nearest === undefined) continue;
    // The path of another service falls to this one if that gives it up.
    admitted.push(guardPlace(rule, admitBoth(resolveAccess(rules, rule), resolveAccess(rules, nearest))));
  }
  const hasList = admitted.some(({ logins, allowedClients }) => (logins ?? allowedClients) !== undefined);
  return hasList ? admitted : undefined;
}
