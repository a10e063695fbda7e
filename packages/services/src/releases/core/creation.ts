// Creates the record of a service that a deploy, a rollback or a restore needs and the cluster does not have.

import { SERVICE_SUBNETS, serviceAddress } from "@keelson/proxy/core";
import type { ServiceView } from "@keelson/service-records/core";
import { ServiceError, type ServiceRecord } from "@keelson/service-records/schemas";
import { crc32 } from "@keelson/types";
import { listStoredReleases } from "../../core/catalog.ts";
import { listMembers } from "../../core/history.ts";
import { wantsReplicas } from "../../core/progress.ts";
import type { Proposal } from "../../core/proposal.ts";
import { NAMED } from "../../data/core/volumes.ts";
import { findRivals, listLocalWrites, type Rival } from "../../data/core/writers.ts";
import { listContested } from "../../gate/claims.ts";
import type { NextState } from "../../gate/next-state.ts";
import { specOf } from "./spec.ts";

/** Makes sure that a service has a record to which a revision can be added. */
export function createIfMissing(next: NextState, proposal: Proposal, range = next.view.range): void {
  const { name, isOneOff } = proposal;
  const existing = next.find(name);
  if (existing !== undefined && existing.phase !== "destroying") return;
  // A service that is being destroyed, or was pruned, passes on its history and the backups that it protects.
  const earlier = existing ?? findPruned(next.view, proposal);
  const { indexes } = existing ?? next.view.get("numbering", name) ?? {};
  const taken = new Set(next.list().map(({ address }) => address));
  next.put({
    name,
    address: existing?.address ?? freeAddress(name, range, taken),
    generation: existing?.generation ?? 0,
    requested: 0,
    phase: "deployed",
    wanted: specOf(proposal, 0),
    mayRevert: true,
    isReverted: false,
    after: [],
    takeover: existing?.takeover ?? [],
    history: earlier?.history ?? [],
    runs: existing?.runs,
    tick: existing?.tick,
    indexes: proposal.runtime.isGlobal ? indexes : undefined,
    protectedBackups: earlier?.protectedBackups,
    mayHaveMigrated: earlier?.mayHaveMigrated,
    approvedNames: earlier?.approvedNames,
    approvedHosts: earlier?.approvedHosts,
    isOneOff,
  });
}

/**
 * Like `createIfMissing`, for a rollback or a restore. Those start nothing that the user has stopped, except in place
 * of a running service.
 */
export function bringBack(next: NextState, proposal: Proposal): void {
  const members = listMembers(next.view, proposal.runtime.project);
  if (members.some(({ name }) => name === proposal.name)) return;
  createIfMissing(next, proposal);
  const isProjectStopped = members.length > 0 && members.every(({ isStopped }) => isStopped);
  const replaced = listReplaced(next.view, proposal, next.consent.together ?? []);
  const isReplacing = replaced.some(wantsReplicas);
  const wasStopped = [findPruned(next.view, proposal), ...replaced].some((record) => record?.isStopped === true);
  if (isProjectStopped || (wasStopped && !isReplacing)) next.update(proposal.name, { isStopped: true });
}

/** Returns the services that have taken the place of one that returns together with `peers`, as after a rename. */
export function listReplaced(
  view: ServiceView,
  returning: Proposal,
  peers: readonly Pick<Proposal, "name">[],
): ServiceRecord[] {
  const members = listMembers(view, returning.runtime.project);
  const added = members.filter(({ name }) => !peers.some((peer) => peer.name === name));
  const releases = listStoredReleases(view, returning.runtime.project);
  // Services that have been part of one release share their volume on purpose.
  const hasShared = (name: string) =>
    releases.some(({ services }) => Object.hasOwn(services, name) && Object.hasOwn(services, returning.name));
  // The replicas of a global service are not pinned, but its named volumes are local all the same.
  const isLocal = (rival: Rival) => rival.isLocal || (returning.runtime.isGlobal && rival.path.startsWith(NAMED));
  const rivals = findRivals(view, returning).filter((one) => one.isTwin || (isLocal(one) && !hasShared(one.name)));
  const isRival = (other: ServiceRecord) => rivals.some(({ name }) => name === other.name);
  // A restore has already removed the units, so only the records tell who has its volumes.
  const written = returning.runtime.isJob ? [] : listLocalWrites(returning);
  const hasVolume = ({ name, wanted }: ServiceRecord) =>
    !wanted.runtime.isJob && !hasShared(name) && written.some((path) => wanted.writes?.includes(path));
  return added.filter(
    (other) => isRival(other) || hasVolume(other) || listContested(view, other, returning).length > 0,
  );
}

export function findPruned(view: ServiceView, { name, runtime }: Proposal): ServiceRecord | undefined {
  const pruned = view.get("pruned", name);
  return pruned?.wanted.runtime.project === runtime.project && pruned.isOneOff !== true ? pruned : undefined;
}

/** Returns the first free address from a hash of the name, so a service that is created again usually gets its old one. */
function freeAddress(name: string, range: string, taken: ReadonlySet<string>): string {
  const first = crc32(0, new TextEncoder().encode(name));
  for (let i = 0; i < SERVICE_SUBNETS; i++) {
    const address = serviceAddress(range, (first + i) % SERVICE_SUBNETS);
    if (!taken.has(address)) return address;
  }
  throw new ServiceError(`a cluster can have at most ${SERVICE_SUBNETS} services`);
}
