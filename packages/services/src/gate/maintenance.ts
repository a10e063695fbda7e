// The part of the rule on access that concerns maintenance pages. Only `fleetctl maintenance off` ends one.

import { listEnclosing } from "@keelson/proxy/core";
import type { ServiceView } from "@keelson/service-records/core";
import { type Exposure, ServiceError, type ServiceRecord } from "@keelson/service-records/schemas";
import { listMembers } from "../core/history.ts";
import { listHostRules } from "../traffic/core/host-rules.ts";
import { formatPlace, isSamePlace, listWantedRules } from "../traffic/core/host-settings.ts";
import { recallExposure } from "./exposure.ts";
import { type Difference, isLive, type NextState } from "./next-state.ts";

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
    const known = before?.phase === "destroying" ? [] : (before?.wanted.settings.hosts ?? []);
    const { hosts } = after.wanted.settings;
    if (hosts.length === 0 || hosts.some((place) => known.some((one) => isSamePlace(one, place)))) continue;
    const maintenance = findPage(next, after, hosts);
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

function findPage(next: NextState, service: ServiceRecord, places: ServiceRecord["wanted"]["settings"]["hosts"]) {
  const members = listMembers(next.view, service.wanted.runtime.project);
  const closed = members.filter(({ maintenance }) => maintenance !== undefined);
  const rules = listHostRules(next.view.listedServices());
  const owners = places.map((place) => listEnclosing(rules, place)[0]?.service);
  const hasPlace = ({ name, wanted }: ServiceRecord) =>
    owners.includes(name) || wanted.settings.hosts.some((one) => places.some((place) => isSamePlace(one, place)));
  // A service that goes may have been renamed together with its host.
  const isNew = !members.some(({ name }) => name === service.name);
  const isGoing = ({ name }: ServiceRecord) =>
    isNew && (!isLive(next.find(name)) || next.listOrphans().includes(next.get(name)));
  const isAllClosed = members.every(
    ({ wanted, maintenance }) => maintenance !== undefined || wanted.settings.hosts.length === 0,
  );
  const source = closed.find(hasPlace) ?? closed.find(isGoing) ?? (isAllClosed ? closed[0] : undefined);
  return source?.maintenance ?? (isNew ? recallPage(next, service) : undefined);
}

/** Returns the page that a service had before it was destroyed. */
function recallPage({ view, author }: NextState, { name, wanted }: ServiceRecord) {
  const { project } = wanted.runtime;
  if (author === "command") return recallExposure(view, project, name)?.maintenance;
  const hasPlace = ({ hosts }: Exposure) =>
    hosts.some((one) => wanted.settings.hosts.some((place) => isSamePlace(one, place)));
  return view.get("exposure", project)?.services.findLast(hasPlace)?.maintenance;
}
