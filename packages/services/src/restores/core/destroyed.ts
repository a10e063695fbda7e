// A restore also brings back the services that the user has destroyed since, perhaps in order to close them.

import type { ServiceView } from "@keelson/service-records/core";
import type { ServiceRecord } from "@keelson/service-records/schemas";
import { listMembers } from "../../core/history.ts";
import { listOpenPorts } from "../../gate/open-ports.ts";
import { formatPlace } from "../../traffic/core/host-settings.ts";

/**
 * Names the hosts and ports that such services would open again. `restored` are the records after the restore. A user
 * who restores a project that was destroyed as a whole has asked for exactly that.
 */
export function describeReopened(view: ServiceView, project: string, restored: readonly ServiceRecord[]): string[] {
  const members = listMembers(view, project);
  if (members.length === 0) return [];
  const isDestroyed = ({ name }: ServiceRecord) =>
    !members.some((one) => one.name === name) && view.get("pruned", name) === undefined;
  return restored.filter(isDestroyed).flatMap(({ name, wanted }) => {
    const ports = listOpenPorts(view, name, wanted).map(({ port }) => `port ${port}`);
    const ways = [...wanted.settings.hosts.map(formatPlace), ...ports];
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
