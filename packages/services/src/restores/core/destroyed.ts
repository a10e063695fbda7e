// A restore also brings back the services that the user has destroyed since, perhaps in order to close them.

import { listEnclosing } from "@keelson/proxy/core";
import type { ServiceView } from "@keelson/service-records/core";
import type { ServiceRecord } from "@keelson/service-records/schemas";
import { listMembers } from "../../core/history.ts";
import type { Proposal } from "../../core/proposal.ts";
import { isAlreadyOpen } from "../../core/published-ports.ts";
import { listProxyPorts, recallExposure } from "../../gate/exposure.ts";
import { hasHiddenWays, listOpenPorts } from "../../gate/open-ports.ts";
import { listHostRules } from "../../traffic/core/host-rules.ts";
import { formatPlace, isSamePlace, listWantedRules, type Place } from "../../traffic/core/host-settings.ts";

/**
 * Reports whether `fleetctl destroy` has removed a service from a project that still exists. A user who restores a
 * project that was destroyed as a whole has asked for all of it.
 */
function isDestroyedAlone(view: ServiceView, project: string, name: string): boolean {
  const members = listMembers(view, project);
  return members.length > 0 && !members.some((one) => one.name === name) && view.get("pruned", name) === undefined;
}

/** Reports whether the destruction of a service has closed a host or a port, which no other service has taken over. */
export function isClosedByUser(view: ServiceView, project: string, name: string): boolean {
  const last = recallExposure(view, project, name);
  if (last === undefined || !isDestroyedAlone(view, project, name)) return false;
  const present = listMembers(view, project).map(({ wanted }) => wanted);
  const hosts = present.flatMap(({ settings }) => settings.hosts);
  const ports = present.flatMap(listProxyPorts);
  const published = present.flatMap((spec) => spec.published ?? []);
  return (
    last.inside?.hasHiddenWays === true ||
    last.hosts.some((place) => !hosts.some((one) => isSamePlace(one, place))) ||
    last.ports.some((port) => !ports.includes(port)) ||
    (last.published ?? []).some((port) => !isAlreadyOpen(port, published))
  );
}

/** Names the hosts and ports that destroyed services would open again. `restored` are the records after the restore. */
export function describeReopened(view: ServiceView, project: string, restored: readonly ServiceRecord[]): string[] {
  const destroyed = restored.filter(({ name }) => isDestroyedAlone(view, project, name));
  return destroyed.flatMap(({ name, wanted }) => {
    const ports = listOpenPorts(view, name, wanted).map(({ port }) => `port ${port}`);
    const hidden = hasHiddenWays(wanted) ? ["the ports of the network that it shares"] : [];
    const ways = [...wanted.settings.hosts.map(formatPlace), ...ports, ...hidden];
    return ways.length === 0 ? [] : `${name} was destroyed, and would answer again at ${ways.join(", ")}`;
  });
}

/**
 * Names the paths that would return without the host above them. The site has been renamed or closed since, so its
 * present lists do not reach them. `earlier` are the services of the restore point.
 */
export function describeStrayPaths(
  view: ServiceView,
  earlier: readonly Pick<Proposal, "name" | "settings">[],
  restored: readonly ServiceRecord[],
): string[] {
  const served = [...listHostRules(view.listedServices()), ...listWantedRules(restored)];
  const returning = restored.filter(({ name }) => view.listedService(name) === undefined);
  return returning.flatMap(({ name, wanted }) => {
    const above = earlier.filter((one) => one.name !== name).flatMap(({ settings }) => settings.hosts);
    const others = served.filter(({ service }) => service !== name);
    const isStray = (place: Place) =>
      listEnclosing(above, place).length > 0 && listEnclosing(others, place).length === 0;
    const places = wanted.settings.hosts.filter(isStray).map(formatPlace);
    return places.length === 0
      ? []
      : `${name} would answer again at ${places.join(", ")}, although that host has been closed`;
  });
}

/** A destroyed service has no present number of replicas, so it gets the one of the restore point. Warns if that is 0. */
export function describeIdle(view: ServiceView, project: string, restored: readonly ServiceRecord[]): string[] {
  const members = listMembers(view, project).map(({ name }) => name);
  const returning = restored.filter(({ name }) => !members.includes(name));
  const idle = returning.filter(({ wanted }) => !wanted.runtime.isGlobal && wanted.settings.replicas === 0);
  return idle.map(({ name }) => `${name} returns without replicas. To start it, run fleetctl scale ${name}=1`);
}
