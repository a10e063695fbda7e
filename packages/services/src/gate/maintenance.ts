// The part of the rule on access that concerns maintenance pages. Only `fleetctl maintenance off` ends one.

import { listEnclosing } from "@keelson/proxy/core";
import type { ServiceView } from "@keelson/service-records/core";
import { type Exposure, ServiceError, type ServiceRecord } from "@keelson/service-records/schemas";
import { listMembers } from "../core/history.ts";
import { listHostRules } from "../traffic/core/host-rules.ts";
import { formatPlace, isSamePlace, listWantedRules } from "../traffic/core/host-settings.ts";
import { type Difference, isLive, type NextState } from "./next-state.ts";
import { listSuccessors } from "./returning.ts";

/**
 * Gives a service that gets its first hosts the page that its project shows there, or at all its hosts. A page covers
 * a whole service, so one that already has open hosts gets none.
 *
 * @throws ServiceError
 */
export function keepMaintenancePages(next: NextState, differences: readonly Difference[]): void {
  for (const { name, before } of differences) {
    const after = next.find(name);
    if (after === undefined || after.maintenance !== undefined) continue;
    // A service whose first deploy has failed has had no visitors yet.
    const isRetried = next.author === "deploy" && before?.good === undefined && before?.isRestored !== true;
    const known = isLive(before) && !isRetried ? before.wanted.settings.hosts : [];
    const { hosts } = after.wanted.settings;
    if (hosts.length === 0 || hosts.some((place) => known.some((one) => isSamePlace(one, place)))) continue;
    const maintenance = findPage(next, after);
    if (maintenance !== undefined) next.update(name, { maintenance });
  }
  if (next.author !== "controller" && next.consent.isForced !== true) checkClosedPaths(next);
}

/** @throws ServiceError */
function checkClosedPaths(next: NextState): void {
  const orphans = next.listOrphans();
  const result = next.list().filter((record) => !orphans.includes(record));
  const problem = explainEndedPage(next.view, result);
  if (problem !== undefined) throw new ServiceError(problem);
}

/** Says which closed host or path would go to a service that stays open. `result` are all services after a command. */
export function explainEndedPage(view: ServiceView, result: readonly ServiceRecord[]): string | undefined {
  const closed = view.listedServices().filter(({ maintenance }) => maintenance !== undefined);
  if (closed.length === 0) return undefined;
  const rules = listWantedRules(result);
  const present = listWantedRules(view.listedServices());
  for (const place of [...listWantedRules(closed), ...rules]) {
    const owner = closed.find(({ name }) => name === listEnclosing(present, place)[0]?.service);
    const rule = listEnclosing(rules, place)[0];
    const heir = result.find(({ name }) => name === rule?.service);
    if (owner === undefined || heir === undefined || heir.name === owner.name || rule?.redirect !== undefined) continue;
    if (heir.maintenance !== undefined || heir.wanted.runtime.project !== owner.wanted.runtime.project) continue;
    return `${formatPlace(place)} would lead to ${heir.name}, which shows no maintenance page. First run fleetctl maintenance on ${heir.name}, or fleetctl maintenance off ${owner.name}`;
  }
  return undefined;
}

/** A service with hosts, as it is now or was when it went. */
type Site = Pick<Exposure, "service" | "hosts" | "maintenance" | "releaseMs">;

/** Returns the page of the first service that a new one may be continuing. */
function findPage(next: NextState, { name, wanted, good }: ServiceRecord): ServiceRecord["maintenance"] {
  const { view } = next;
  const { runtime, settings } = wanted;
  const members = listMembers(view, runtime.project);
  const living = members.filter((one) => one.wanted.settings.hosts.length > 0).map(describeSite);
  const remembered = view.get("exposure", runtime.project)?.services ?? [];
  const gone = remembered.filter(
    (one) => one.hosts.length > 0 && !members.some((member) => member.name === one.service),
  );
  const rules = listHostRules(view.listedServices());
  const owners = settings.hosts.map((place) => listEnclosing(rules, place)[0]?.service);
  const unserved = settings.hosts.filter((_, index) => owners[index] === undefined);
  const hasSamePlace = ({ hosts }: Site) =>
    hosts.some((one) => settings.hosts.some((place) => isSamePlace(one, place)));
  // A service that goes may have been renamed together with its host.
  const isGoing = ({ service }: Site) => !isLive(next.find(service)) || next.listOrphans().includes(next.get(service));
  const isNew = !members.some((one) => one.name === name) || (next.author === "deploy" && good === undefined);
  const candidates: Site[] = [
    ...living.filter((site) => owners.includes(site.service) || hasSamePlace(site)),
    ...(isNew ? living.filter(isGoing) : []),
    ...gone.filter(({ service }) => service === name),
    ...unserved.flatMap((place) => gone.findLast(({ hosts }) => listEnclosing(hosts, place).length > 0) ?? []),
    ...(next.author === "command" ? listSuccessors(view, { name, runtime }, next.consent.together ?? []) : []),
    ...selectIfAllClosed(living.length > 0 ? living : selectLastRelease(gone)),
  ];
  return candidates.find(({ maintenance }) => maintenance !== undefined)?.maintenance;
}

const describeSite = ({ name, wanted, maintenance }: ServiceRecord): Site => ({
  service: name,
  hosts: wanted.settings.hosts,
  maintenance,
});

const selectIfAllClosed = (sites: readonly Site[]): readonly Site[] =>
  sites.every(({ maintenance }) => maintenance !== undefined) ? sites : [];

const selectLastRelease = (gone: readonly Site[]): Site[] =>
  gone.filter(({ releaseMs }) => releaseMs === gone.at(-1)?.releaseMs);
