// The part of the rule on access that concerns maintenance pages. Only `fleetctl maintenance off` ends one.

import { listEnclosing } from "@keelson/proxy/core";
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

/** Refuses to hand a closed host or path to a service that stays open. @throws ServiceError */
function checkClosedPaths(next: NextState): void {
  const closed = next.view.listedServices().filter(({ maintenance }) => maintenance !== undefined);
  if (closed.length === 0) return;
  const orphans = next.listOrphans();
  const rules = listWantedRules(next.list().filter((record) => !orphans.includes(record)));
  const present = listWantedRules(next.view.listedServices());
  for (const place of [...listWantedRules(closed), ...rules]) {
    const service = listEnclosing(present, place)[0]?.service;
    if (service === undefined || !closed.some(({ name }) => name === service)) continue;
    const { service: heir, redirect } = listEnclosing(rules, place)[0] ?? {};
    if (heir === undefined || heir === service || redirect !== undefined) continue;
    if (next.get(heir).maintenance !== undefined) continue;
    if (next.get(heir).wanted.runtime.project !== next.get(service).wanted.runtime.project) continue;
    throw new ServiceError(
      `${formatPlace(place)} would lead to ${heir}, which shows no maintenance page. First run fleetctl maintenance on ${heir}, or fleetctl maintenance off ${service}`,
    );
  }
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
  return source?.maintenance ?? (isNew ? recallPage(next, service, members) : undefined);
}

/** Returns the page that a service had before it was destroyed. A project that is deployed afresh starts without one. */
function recallPage({ view, author }: NextState, { name, wanted }: ServiceRecord, members: readonly ServiceRecord[]) {
  const { project } = wanted.runtime;
  if (author === "command") return recallExposure(view, project, name)?.maintenance;
  if (members.length === 0) return undefined;
  const hasPlace = ({ hosts }: Exposure) =>
    hosts.some((one) => wanted.settings.hosts.some((place) => isSamePlace(one, place)));
  return view.get("exposure", project)?.services.findLast(hasPlace)?.maintenance;
}
