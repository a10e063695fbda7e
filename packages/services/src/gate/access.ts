// The rule: only a deploy widens access. Everything else keeps the restrictions that are in force, and says so.

import type { ServiceView } from "@keelson/service-records/core";
import {
  type Exposure,
  isOwnNetwork,
  ServiceError,
  type ServiceRecord,
  type Settings,
  type Spec,
  specsOf,
} from "@keelson/service-records/schemas";
import { listStoredReleases, readOwn } from "../core/catalog.ts";
import { isAlreadyOpen } from "../core/published-ports.ts";
import { intersectCallers } from "../traffic/core/access/access-lists.ts";
import { nameHost, namePort } from "../traffic/core/moves.ts";
import { amend, amendBoth } from "./amendments.ts";
import { keepWaysClosed } from "./closed-ways.ts";
import { checkNotCutOff } from "./cut-off.ts";
import { changesExposure, isHttpPort, listListeners, listProxyPorts } from "./exposure.ts";
import { checkHiddenPaths } from "./hidden-paths.ts";
import { keepHostsRestricted } from "./host-access.ts";
import { keepNetworksInternal } from "./internal-networks.ts";
import { checkJoinedNetworks } from "./joined-networks.ts";
import { keepMaintenancePages } from "./maintenance.ts";
import type { Difference, NextState, Requested } from "./next-state.ts";
import { protectOldCode } from "./old-code.ts";
import { describeWiderNetwork, findHiddenTarget, listOpenPorts, listTargets } from "./open-ports.ts";
import { checkRemovedDependencies } from "./removed-dependencies.ts";
import { checkSuccessorNetworks, findLastExposure, isReturning, keepHostsClosed } from "./returning.ts";

type Listeners = Settings["listeners"];

/** @throws ServiceError */
export function keepAccessRestricted(next: NextState): void {
  const differences = next.listDifferences().filter(changesExposure);
  if (next.author !== "deploy") keepServicesRestricted(next, differences);
  protectOldCode(next);
  checkRemovedDependencies(next);
  if (differences.length > 0 || next.listOrphans().length > 0) keepWaysRestricted(next, differences);
  checkJoinedNetworks(next);
  if (next.author !== "controller") keepWaysClosed(next);
}

/** @throws ServiceError */
function keepWaysRestricted(next: NextState, differences: readonly Difference[]): void {
  checkNotCutOff(next);
  keepNetworksInternal(next, differences);
  if (next.author === "deploy") checkHiddenPaths(next);
  keepHostsRestricted(next, differences);
  keepMaintenancePages(next, differences);
}

/** Limits the ports of services, and the containers that may call them. @throws ServiceError */
function keepServicesRestricted(next: NextState, differences: readonly Difference[]): void {
  for (const { name, before, after } of differences) {
    if (after === undefined || after.phase === "destroying") continue;
    const service = { name, runtime: after.wanted.runtime };
    const last = findLastExposure(next.view, service, next.consent.together ?? []);
    if (last === undefined) continue;
    checkPublished(after, last);
    checkSuccessorNetworks(next, service, last);
    const present = before && withoutTakenPorts(next, name, before.wanted.settings);
    const wasOpen = judgePorts(before, last, (port) => hasMovedAway(next.view, service, port));
    const returning = listPortsOfFailedRollback(before, after);
    const isOpen: PortTest = (spec, one) =>
      returning.includes(one.port) || next.reinstated.has(namePort(one)) || wasOpen(spec, one);
    const limit = { isOpen, present };
    const restrict = (spec: Spec) => keepNetworks(keepCallers(keepPortsClosed(spec, limit), last), last);
    next.put(amendBoth(after, restrict));
    if (before !== undefined) noteFailedClosing(next, before);
    if (next.author === "command") checkTargets(next.view, next.get(name), last);
    if (isReturning(next.view, service)) next.put(amendBoth(next.get(name), (spec) => keepHostsClosed(spec, last)));
  }
}

/** A revert keeps the hosts and ports that its deploy was to close, since visitors may have no other way in. */
function noteFailedClosing(next: NextState, before: ServiceRecord): void {
  const after = next.get(before.name);
  if (!after.isReverted || before.isReverted || before.isRolledBack) return;
  const listWays = (spec: Spec) => [
    ...spec.settings.hosts.map(nameHost),
    ...listOpenPorts(next.view, before.name, spec).map(({ port }) => `port ${port}`),
  ];
  const asked = listWays(before.wanted);
  const regained = listWays(after.wanted).filter((way) => !asked.includes(way));
  if (regained.length > 0) next.put(amendBoth(after, (spec) => amend(spec, spec.settings, { regained })));
}

/**
 * A rollback that fails has closed no port for good, since the service returns to what its last deploy has asked for.
 */
function listPortsOfFailedRollback(before: ServiceRecord | undefined, after: ServiceRecord): readonly number[] {
  const isFailing = before !== undefined && after.isReverted && !before.isReverted;
  return (isFailing ? before.portsBeforeRollback : undefined) ?? [];
}

/** Reports whether a port has gone from a service straight to others of its project, and has been open ever since. */
function hasMovedAway(
  view: ServiceView,
  { name, runtime }: Pick<Requested, "name"> & Pick<Spec, "runtime">,
  port: number,
): boolean {
  const owners = listStoredReleases(view, runtime.project).map(({ services }) =>
    Object.keys(services).find((one) => readOwn(services, one)?.settings.listeners.some((own) => own.port === port)),
  );
  const isOpen = view.listedServices().some((record) => specsOf(record).flatMap(listProxyPorts).includes(port));
  return isOpen && owners.includes(name) && !owners.slice(owners.lastIndexOf(name)).includes(undefined);
}

/** A published port is part of the unit file, which the gate cannot change. @throws ServiceError */
function checkPublished({ name, wanted }: ServiceRecord, { published }: Exposure): void {
  const closed = published && wanted.published?.find((port) => !isAlreadyOpen(port, published));
  if (closed !== undefined)
    throw new ServiceError(
      `this version of ${name} would open port ${closed.port} of its machines, which is closed now. Only a deploy can open a port, so deploy the earlier files instead`,
    );
}

/** @throws ServiceError */
function checkTargets(view: ServiceView, { name, wanted }: ServiceRecord, { inside }: Exposure): void {
  if (inside === undefined) return;
  const widening = describeWiderNetwork(wanted, inside.modes);
  if (widening !== undefined)
    throw new ServiceError(
      `this version of ${name} would ${widening}. Only a deploy can do that, so deploy the earlier files instead`,
    );
  const hidden = findHiddenTarget(listTargets(view, name, wanted), inside.targets, inside.declared);
  if (hidden !== undefined)
    throw new ServiceError(
      `this version of ${name} would lead port ${hidden.port} to port ${hidden.target} of its container, which is closed to visitors now. Only a deploy can open a port, so deploy the earlier files instead`,
    );
}

/** Returns the settings of a service without the ports that other services have in the next state. */
function withoutTakenPorts(next: NextState, name: string, settings: Settings): Settings {
  const others = next.list().filter((other) => other.name !== name && other.phase !== "destroying");
  const taken = others.flatMap(({ wanted }) => listProxyPorts(wanted));
  const isFree = ({ port }: Listeners[number]) => !taken.includes(port);
  return { ...settings, listeners: settings.listeners.filter(isFree), ipv6Ports: settings.ipv6Ports?.filter(isFree) };
}

type PortTest = (spec: Spec, listener: Listeners[number]) => boolean;

/** Returns a test for the listeners that a service may have. */
function judgePorts(before: ServiceRecord | undefined, last: Exposure, hasMoved: (port: number) => boolean): PortTest {
  const isRestricted = last.hosts.some(({ logins, allowedClients }) => (logins ?? allowedClients) !== undefined);
  // A port may return from another service, or to another target, unless it would lead around a list.
  if (!isRestricted) return (_, { port }) => last.ports.includes(port) || hasMoved(port);
  const leadsAround: PortTest = (spec, { target }) => isHttpPort(spec, target);
  const present = before === undefined ? [] : specsOf(before);
  const alreadyLeadsAround = (port: number) =>
    present.some((spec) => listListeners(spec).some((one) => one.port === port && leadsAround(spec, one)));
  return (spec, listener) => {
    if (!last.ports.includes(listener.port)) return false;
    return before === undefined || !leadsAround(spec, listener) || alreadyLeadsAround(listener.port);
  };
}

/** Drops the listeners that are closed now. If a deploy has only renumbered one, its present number stays. */
function keepPortsClosed(spec: Spec, limit: { isOpen: PortTest; present: Settings | undefined }): Spec {
  const { listeners, ipv6Ports } = spec.settings;
  const closed = listListeners(spec).filter((one) => !limit.isOpen(spec, one));
  if (closed.length === 0) return spec;
  const restrict = (wanted: Listeners, present: Listeners = []) => {
    const dropped = wanted.filter((one) => closed.includes(one));
    const isRenumbered = ({ port, target }: Listeners[number]) =>
      dropped.some((one) => one.target === target) && !wanted.some((one) => one.port === port);
    return [...wanted.filter((one) => !dropped.includes(one)), ...present.filter(isRenumbered)];
  };
  const settings = {
    ...spec.settings,
    listeners: restrict(listeners, limit.present?.listeners),
    ipv6Ports: ipv6Ports && restrict(ipv6Ports, limit.present?.ipv6Ports),
  };
  return amend(spec, settings, { closed: closed.map(({ port }) => `port ${port}`) });
}

/** Admits only the projects that `AllowFrom=` admits now. */
function keepCallers(spec: Spec, { allowFrom: admitted }: Exposure): Spec {
  const allowFrom = intersectCallers(spec.settings.allowFrom, admitted);
  if (allowFrom.join() === spec.settings.allowFrom.join()) return spec;
  return amend(spec, { ...spec.settings, allowFrom }, { kept: ["AllowFrom="] });
}

/** Earlier networks could lift a separation. They could also cut the service off, since the others stay where they are. */
function keepNetworks(spec: Spec, { networks: present }: Exposure): Spec {
  // Within the project, the earlier clients need the earlier aliases.
  const networks = present?.map((network) => {
    const earlier = spec.settings.networks?.find(({ name }) => name === network.name);
    if (earlier === undefined || !isOwnNetwork(spec.runtime.project, network)) return network;
    return { ...network, aliases: earlier.aliases };
  });
  if (JSON.stringify(networks) === JSON.stringify(spec.settings.networks)) return spec;
  return amend(spec, { ...spec.settings, networks }, { kept: ["networks"] });
}
