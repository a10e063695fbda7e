// A rollback or a restore can bring back a service that was pruned or destroyed. It may have lived on under another name,
// and nothing records that. So it is limited by its own last exposure, and by the services that may have succeeded it.

import { listEnclosing } from "@keelson/proxy/core";
import type { ServiceView } from "@keelson/service-records/core";
import {
  type Exposure,
  isOwnNetwork,
  type ReleasedService,
  ServiceError,
  type Spec,
} from "@keelson/service-records/schemas";
import { isPartOf, listStoredReleases } from "../core/catalog.ts";
import { listMembers } from "../core/history.ts";
import type { Proposal } from "../core/proposal.ts";
import { isAlreadyOpen } from "../core/published-ports.ts";
import { intersectCallers } from "../traffic/core/access/access-lists.ts";
import { listHostRules } from "../traffic/core/host-rules.ts";
import { isSamePlace } from "../traffic/core/host-settings.ts";
import { amend } from "./amendments.ts";
import { claimHost } from "./claims.ts";
import { readExposure, recallExposure } from "./exposure.ts";
import type { NextState } from "./next-state.ts";

type Service = Pick<Proposal, "name" | "runtime">;
/** The services of the release to which a project returns. */
type Peers = readonly Pick<Proposal, "name">[];

export function isReturning(view: ServiceView, { name, runtime }: Service): boolean {
  const record = view.listedService(name);
  return record === undefined || !isPartOf(record, runtime.project);
}

/** Returns the exposures of the services that a user has destroyed since a returning one has gone. */
export function listDestroyedSince(view: ServiceView, service: Service): Exposure[] {
  if (!isReturning(view, service)) return [];
  const { name, runtime } = service;
  const remembered = view.get("exposure", runtime.project)?.services ?? [];
  const later = remembered.slice(remembered.findIndex((one) => one.service === name) + 1);
  return later.filter((one) => one.isDestroyed && isReturning(view, { name: one.service, runtime }));
}

/** Returns the exposures of the services that may have succeeded a returning one, even if they have been destroyed. */
export function listSuccessors(view: ServiceView, service: Service, peers: Peers): Exposure[] {
  if (!isReturning(view, service)) return [];
  const last = recallExposure(view, service.runtime.project, service.name);
  const rules = listHostRules(view.listedServices());
  const members = listMembers(view, service.runtime.project).filter(({ wanted }) => !wanted.runtime.isJob);
  const living = members.map((record) => readExposure(view, record, rules));
  // Services of the same release were destroyed together, and neither has succeeded the other.
  const destroyed = listDestroyedSince(view, service).filter(({ releaseMs = 0 }) => releaseMs > (last?.releaseMs ?? 0));

  const heirNames = listHeirs(view, service);
  const heirs = [
    ...living.filter((one) => heirNames.includes(one.service)),
    ...destroyed.filter((one) => last !== undefined && overlaps(one, last)),
  ];
  if (haveAllHosts(heirs, last)) return heirs;
  const isLater = (one: Exposure) => !peers.some(({ name }) => name === one.service);
  return [...living, ...destroyed].filter((one) => heirs.includes(one) || isLater(one));
}

const overlaps = (a: Exposure, b: Exposure): boolean =>
  a.ports.some((port) => b.ports.includes(port)) ||
  a.hosts.some((place) => b.hosts.some((one) => isSamePlace(one, place)));

/** If its heirs have all the hosts of a service, then no other service has continued it under a new host name. */
function haveAllHosts(heirs: readonly Exposure[], last: Exposure | undefined): boolean {
  const hosts = last?.hosts ?? [];
  const inherited = heirs.flatMap((heir) => heir.hosts);
  return hosts.length > 0 && hosts.every((place) => inherited.some((one) => isSamePlace(one, place)));
}

/** Returns the services that have had a host or a port of a service since that has gone, as after a merge. */
function listHeirs(view: ServiceView, { name, runtime }: Service): string[] {
  const { hosts = [], ports = [] } = recallExposure(view, runtime.project, name) ?? {};
  const hasInherited = ({ settings }: ReleasedService) =>
    settings.listeners.some(({ port }) => ports.includes(port)) ||
    settings.hosts.some((place) => hosts.some((one) => isSamePlace(one, place)));
  const releases = listStoredReleases(view, runtime.project);
  const later = releases.slice(releases.findLastIndex(({ services }) => Object.hasOwn(services, name)) + 1);
  const entries = later.flatMap(({ services }) => Object.entries(services));
  return entries.filter(([, released]) => hasInherited(released)).map(([heir]) => heir);
}

/** Returns the exposure that a service has now. For a returning one, it is what both it and its successors have had. */
export function findLastExposure(view: ServiceView, service: Service, peers: Peers): Exposure | undefined {
  const { name, runtime } = service;
  const record = view.listedService(name);
  const last =
    record?.wanted.runtime.project === runtime.project
      ? readExposure(view, record, listHostRules(view.listedServices()))
      : recallExposure(view, runtime.project, name);
  if (last === undefined) return undefined;
  // Those that have lived at different times may have succeeded each other. Living ones have no `releaseMs`.
  const generations = Map.groupBy(listSuccessors(view, service, peers), ({ releaseMs }) => releaseMs);
  return [...generations.values()].reduce(limitPorts, last);
}

/** Keeps the ports and the callers that one of some successors has, too. */
function limitPorts(last: Exposure, successors: readonly Exposure[]): Exposure {
  const ports = successors.flatMap((one) => one.ports);
  const published = successors.flatMap((one) => one.published ?? []);
  const callers = successors.flatMap((one) => one.allowFrom);
  return {
    ...last,
    ports: last.ports.filter((port) => ports.includes(port)),
    published: (last.published ?? published).filter((port) => isAlreadyOpen(port, published)),
    allowFrom: intersectCallers(last.allowFrom, callers),
  };
}

/** Drops the hosts and paths that a returning service had lost before it went. */
export function keepHostsClosed(spec: Spec, last: Exposure): Spec {
  const closed = spec.settings.hosts.filter((place) => listEnclosing(last.hosts, place).length === 0).map(claimHost);
  if (closed.length === 0) return spec;
  let { settings } = spec;
  for (const claim of closed) settings = claim.drop(settings);
  return amend(spec, settings, { closed: closed.map(({ subject }) => subject) });
}

/** Refuses to replace a service that was moved to other networks by one that returns to the old ones. @throws ServiceError */
export function checkSuccessorNetworks(next: NextState, service: Service, last: Exposure): void {
  const { together = [], orphans = [] } = next.consent;
  const replaced = listSuccessors(next.view, service, together).filter((one) => orphans.includes(one.service));
  // A successor in the default network needs no protection, unless it has left a network of other projects.
  const wasShared = last.networks?.some((network) => !isOwnNetwork(service.runtime.project, network)) === true;
  const hasMoved = ({ networks }: Exposure) =>
    networks === undefined ? wasShared : JSON.stringify(networks) !== JSON.stringify(last.networks);
  const moved = replaced.find(hasMoved);
  if (moved !== undefined)
    throw new ServiceError(
      `${service.name} would replace ${moved.service}, but in other networks, and only a deploy changes networks. Deploy the earlier files instead, or destroy ${moved.service} first`,
    );
}
