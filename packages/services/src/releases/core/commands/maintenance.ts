// `fleetctl maintenance on` and `fleetctl maintenance off`.
import { type HostRule, listEnclosing } from "@keelson/proxy/core";
import type { ServiceView } from "@keelson/service-records/core";
import { ServiceError, type ServiceRecord, specsOf } from "@keelson/service-records/schemas";
import { listMembers, listPossibleSpecs } from "../../../core/history.ts";
import { type Admitted, admit } from "../../../gate/gate.ts";
import { NextState } from "../../../gate/next-state.ts";
import { listFinalRules } from "../../../gate/openings.ts";
import { listHostRules } from "../../../traffic/core/host-rules.ts";
import { isSamePlace, type Place } from "../../../traffic/core/host-settings.ts";

/**
 * Sets or ends the page of a service, also under a second name that it has during a rename. A service that may still get
 * some of its visitors has to show a page too, which only a command for that service ends.
 *
 * @throws ServiceError
 */
export function planMaintenance(
  view: ServiceView,
  service: ServiceRecord,
  maintenance: ServiceRecord["maintenance"],
): Admitted {
  const { name, wanted } = service;
  const { project } = wanted.runtime;
  const rules = listHostRules(view.listedServices());
  const hosts = listHosts(service, rules);
  if (maintenance !== undefined && hosts.length === 0)
    throw new ServiceError(`${name} has no Host=, so the ingress has no requests to answer for it`);
  const next = new NextState(view, "command");
  next.update(name, { maintenance });
  const heirs = listHeirs(view, name, rules);
  for (const other of listMembers(view, project)) {
    const places = listHosts(other, rules);
    const isSameSite = places.length > 0 && places.every((place) => overlap([place], hosts));
    const mayGetVisitors = heirs.includes(other.name) || overlap(places, hosts);
    const needsPage = mayGetVisitors && maintenance !== undefined && other.maintenance === undefined;
    if (isSameSite || needsPage) next.update(other.name, { maintenance });
  }
  if (maintenance === undefined) forgetPages(next, project, hosts);
  return admit(next);
}

/** Returns the hosts that a service asks for, and those at which it still answers. */
function listHosts(record: ServiceRecord, rules: readonly HostRule[]): Place[] {
  const own = specsOf(record).flatMap(({ settings }) => settings.hosts);
  const isKnown = (rule: HostRule) => listEnclosing(own, rule).length > 0;
  return [...own, ...rules.filter((rule) => rule.service === record.name && !isKnown(rule))];
}

/** Returns the services that may get some of a service's visitors when the unfinished deploys succeed or fail. */
function listHeirs(view: ServiceView, name: string, rules: readonly HostRule[]): string[] {
  const records = view.listedServices();
  const isServed = (place: Place) => listEnclosing(rules, place)[0]?.service === name;
  const claimants = records.filter((record) =>
    listPossibleSpecs(view, record).some(({ settings }) => settings.hosts.some(isServed)),
  );
  const final = listFinalRules(view, records);
  const own = rules.filter(({ service }) => service === name);
  return [...claimants.map((one) => one.name), ...own.flatMap((rule) => listEnclosing(final, rule)[0]?.service ?? [])];
}

const overlap = (a: readonly Place[], b: readonly Place[]): boolean =>
  a.some((one) => b.some((other) => isSamePlace(one, other)));

/** A service that a rollback brings back gets the page that it had last. A page that has ended must not return with it. */
function forgetPages(next: NextState, project: string, hosts: readonly Place[]): void {
  const { view } = next;
  const remembered = view.get("exposure", project)?.services ?? [];
  const isAllOpen = listMembers(view, project).every(({ name }) => next.get(name).maintenance === undefined);
  const ended = remembered.filter((one) => one.maintenance !== undefined && (isAllOpen || overlap(one.hosts, hosts)));
  if (ended.length === 0) return;
  const services = remembered.map((one) => (ended.includes(one) ? { ...one, maintenance: undefined } : one));
  next.add({
    conditions: [view.unchanged("exposure", project)],
    writes: [view.put("exposure", project, { services })],
  });
}
