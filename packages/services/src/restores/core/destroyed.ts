// A restore also brings back the services that the user has destroyed since, perhaps in order to close them.

import type { ServiceView } from "@keelson/service-records/core";
import type { ServiceRecord } from "@keelson/service-records/schemas";
import { listMembers } from "../../core/history.ts";
import { isAlreadyOpen } from "../../core/published-ports.ts";
import { listProxyPorts, recallExposure } from "../../gate/exposure.ts";
import { hasHiddenWays, listOpenPorts } from "../../gate/open-ports.ts";
import { formatPlace, isSamePlace } from "../../traffic/core/host-settings.ts";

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

/** A destroyed service has no present number of replicas, so it gets the one of the restore point. Warns if that is 0. */
export function describeIdle(view: ServiceView, project: string, restored: readonly ServiceRecord[]): string[] {
  const members = listMembers(view, project).map(({ name }) => name);
  const returning = restored.filter(({ name }) => !members.includes(name));
  const idle = returning.filter(({ wanted }) => !wanted.runtime.isGlobal && wanted.settings.replicas === 0);
  return idle.map(({ name }) => `${name} returns without replicas. To start it, run fleetctl scale ${name}=1`);
}
