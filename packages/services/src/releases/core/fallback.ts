// Decides what a service returns to if its rollout fails. That is always code that has run, with the number of replicas
// that the operator has last chosen.

import { listEnclosing } from "@keelson/proxy/core";
import type { ServiceView } from "@keelson/service-records/core";
import { type ServiceRecord, type Settings, type Spec, specsOf } from "@keelson/service-records/schemas";
import { findRunningSpec, wantsReplicas } from "../../core/progress.ts";
import { findCode, hasFailed, hasRun } from "../../core/revisions.ts";
import { addYielded, NO_AMENDMENTS } from "../../gate/amendments.ts";
import { claimHost } from "../../gate/claims.ts";
import { explainNoWayBack } from "../../gate/way-back.ts";
import { intersectCallers } from "../../traffic/core/access/access-lists.ts";
import { buildRules, isSamePlace, type Place } from "../../traffic/core/host-settings.ts";
import { namePort } from "../../traffic/core/moves.ts";
import { listYielded } from "./earlier-settings.ts";
import { findServing, listServing } from "./own-paths.ts";

export const withReplicas = (spec: Spec, replicas: number): Spec => ({
  ...spec,
  settings: { ...spec.settings, replicas },
});

/** Reports whether two specs differ by more than scaling. */
export const isOtherVersion = (a: Spec, b: Spec): boolean => a.revision !== b.revision || a.release !== b.release;

/** Returns `good` and `lastRun` for a rollout that leads from one record of a service to the next. */
export function chooseFallback(
  view: ServiceView,
  before: ServiceRecord,
  after: ServiceRecord,
): Pick<ServiceRecord, "good" | "lastRun"> {
  const good = keepScaling(before, after.wanted);
  if (!wantsReplicas(after))
    return { good, lastRun: findLastRun(withoutClosedHosts(view, before, after.wanted), after) };
  if (before.lastRun === undefined) return { good, lastRun: undefined };
  // The code that was accepted without replicas now gets its trial.
  return { good: reviveLastRun(view, { ...before, good }, before.lastRun), lastRun: undefined };
}

/** A host that one untried deploy has closed stays closed, even if a later one renames the others. */
function withoutClosedHosts(view: ServiceView, service: ServiceRecord, next: Spec): ServiceRecord {
  const { lastRun } = service;
  const remaining = findPutAside(view, service)?.settings.hosts;
  if (lastRun === undefined || remaining === undefined) return service;
  const open = [...remaining, ...next.settings.hosts];
  const closed = lastRun.settings.hosts.filter((place) => listEnclosing(open, place).length === 0);
  if (closed.length === 0) return service;
  let { settings } = lastRun;
  for (const place of closed) settings = claimHost(place).drop(settings);
  return { ...service, lastRun: addYielded({ ...lastRun, settings }, listYielded(lastRun.settings, settings)) };
}

/** If a deploy or a restart interrupts scaling and then fails, the new number of replicas stays. */
export function keepScaling({ good, wanted }: ServiceRecord, next: Spec): Spec | undefined {
  const isScaling = good !== undefined && good.release === wanted.release && isOtherVersion(wanted, next);
  return isScaling ? withReplicas(good, wanted.settings.replicas) : good;
}

/** Returns what has last run, unless that is the wanted code and it has succeeded. See `ServiceRecord.lastRun`. */
export function findLastRun(before: ServiceRecord, after: ServiceRecord): Spec | undefined {
  const last = findRunningSpec(before);
  const code = findCode(before, last?.revision);
  if (hasRun(before, code)) return code === findCode(after, after.wanted.revision) ? undefined : last;
  return hasFailed(before, code) ? last : after.wanted;
}

function reviveLastRun(view: ServiceView, service: ServiceRecord, lastRun: Spec): Spec | undefined {
  const { good } = service;
  if (good === undefined || !hasRun(service, findCode(service, lastRun.revision))) return undefined;
  if (good.revision === lastRun.revision) return good;
  if (explainNoWayBack(view, service, lastRun) === undefined) return adaptSpec(view, service.name, lastRun, good);
  // A rollback without replicas may have chosen code that has run earlier.
  const isKnown = hasRun(service, findCode(service, good.revision));
  return isKnown && explainNoWayBack(view, service, good) === undefined ? good : undefined;
}

/** Returns the code that has last run, if a service has accepted other code without trying it. */
export function findPutAside(view: ServiceView, { name, lastRun, wanted }: ServiceRecord): Spec | undefined {
  const isUntried = lastRun !== undefined && lastRun.revision !== wanted.revision;
  return isUntried ? adaptSpec(view, name, lastRun, wanted) : undefined;
}

function adaptSpec(view: ServiceView, name: string, lastRun: Spec, present: Spec): Spec {
  const settings = adaptSettings(view, name, lastRun.settings, present);
  const isClosed = ({ target }: Settings["listeners"][number]) =>
    !settings.listeners.some((one) => one.target === target);
  const closed = lastRun.settings.listeners.filter(isClosed).map(namePort);
  const copied = lastRun.amendments?.copied;
  const amendments = closed.length === 0 && copied === undefined ? undefined : { ...NO_AMENDMENTS, closed, copied };
  const revived = addYielded({ ...lastRun, settings, amendments }, lastRun.amendments?.yielded);
  return addYielded(revived, listYielded(lastRun.settings, settings));
}

/** Returns the ports that are open now, as far as the old code has them. One whose target has changed gets the old one. */
function keepOpen(present: Settings["listeners"], earlier: Settings["listeners"] = []): Settings["listeners"] {
  return present.flatMap((listener) => {
    const hasTarget = earlier.some(({ target }) => target === listener.target);
    return hasTarget ? [listener] : earlier.filter(({ port }) => port === listener.port);
  });
}

/** Reports whether a deploy has replaced the hosts of the old code, which would be left without any if they stayed closed. */
function hasOtherWayIn(then: Settings, { settings, published = [] }: Spec): boolean {
  const served = listServing(buildRules("", settings));
  if (served.length > 0) return served.some((place) => findServing(buildRules("", then), place) === undefined);
  const hasPorts = settings.listeners.length + published.length > 0;
  return hasPorts && keepOpen(settings.listeners, then.listeners).length === 0;
}

/**
 * The old code keeps its own hosts and restrictions, since the untried deploy has changed them only for the new code.
 * But it gets today's names and networks, and no host that was closed or belongs to another service by now.
 */
function adaptSettings(view: ServiceView, name: string, then: Settings, present: Spec): Settings {
  const now = present.settings;
  const { replicas, aliases, localNames, networks } = now;
  const others = view.listedServices().filter((other) => other.name !== name);
  const taken = others.flatMap(specsOf).flatMap(({ settings }) => settings.hosts);
  const isRenamed = hasOtherWayIn(then, present);
  const isLost = (place: Place) =>
    taken.some((one) => isSamePlace(one, place)) || (!isRenamed && listEnclosing(now.hosts, place).length === 0);
  let own = then;
  for (const place of then.hosts.filter(isLost)) own = claimHost(place).drop(own);
  return {
    ...own,
    certificate: now.certificate,
    replicas,
    aliases,
    localNames,
    networks,
    listeners: keepOpen(now.listeners, then.listeners),
    ipv6Ports: now.ipv6Ports && keepOpen(now.ipv6Ports, then.ipv6Ports),
    allowFrom: intersectCallers(then.allowFrom, now.allowFrom),
  };
}
