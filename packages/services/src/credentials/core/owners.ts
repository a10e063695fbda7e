// Remembers which project a name of a service belongs to. The name alone does not tell: `shop-db-main` may be `main` of the project `shop-db`, or
// `db-main` of `shop`. Journals and pins are stored by name, and outlive the service.
import type { Condition, Write } from "@keelson/coordination";
import type { ServiceView } from "@keelson/service-records/core";
import type { Collections, ServiceRecord } from "@keelson/service-records/schemas";
import { parseReplicaUnit } from "@keelson/service-records/schemas";
import { NAMED } from "../../data/core/volumes.ts";

type Owner = Collections["owner"];

/** The name of a destroyed service without volumes is freed after this time, or when its project has this many newer ones. */
export const EXPIRY_MS = 90 * 86_400_000;
export const DESTROYED_MAX = 100;

/** The write of one record, and the conditions under which it is right. */
export interface OwnerChange {
  readonly conditions: Condition[];
  readonly writes: Write[];
}

/** Returns the project that has a service of this name, or has had one last. */
export function findOwner(view: ServiceView, name: string): string | undefined {
  return view.listedService(name)?.wanted.runtime.project ?? view.get("owner", name)?.project;
}

/** Returns the volumes that the pins of replicas list, by service. */
export function listPinnedVolumes(view: ServiceView): Map<string, string[]> {
  const found = new Map<string, string[]>();
  for (const [unit, { volumes, created }] of view.fleet.pins()) {
    const service = parseReplicaUnit(unit)?.service;
    if (service !== undefined) found.getOrInsert(service, []).push(...volumes, ...created);
  }
  return found;
}

/** Returns the services of a name's project that may have the name in `Conflicts=`, now or after a rollback. */
export function listReferrers(view: ServiceView, name: string): string[] {
  const { project, namedBy = [] } = view.get("owner", name) ?? {};
  return namedBy.filter((other) => other !== name && view.listedService(other)?.wanted.runtime.project === project);
}

function change(view: ServiceView, name: string, owner: Owner | undefined): OwnerChange {
  const conditions = [view.unchanged("owner", name), view.unchanged("service", name)];
  return { conditions, writes: [view.put("owner", name, owner)] };
}

function describeOwner(view: ServiceView, { name, wanted, history, isOneOff }: ServiceRecord, nowMs: number): Owner {
  const { project } = wanted.runtime;
  const stored = view.get("owner", name);
  if (stored?.project !== project) return { project, sinceMs: history[0]?.createdMs ?? nowMs, isOneOff };
  return stored.destroyedMs === undefined ? stored : { ...stored, destroyedMs: undefined };
}

/** Returns the change that keeps a name with its project while other services of the project exist, or undefined if it is stored already. */
export function planReference(
  view: ServiceView,
  name: string,
  { project, referrers, nowMs }: { project: string; referrers: readonly string[]; nowMs: number },
): OwnerChange | undefined {
  const [record, stored] = [view.listedService(name), view.get("owner", name)];
  const owner = record === undefined ? (stored ?? { project, sinceMs: nowMs }) : describeOwner(view, record, nowMs);
  if (owner.project !== project) return undefined;
  if (owner === stored && referrers.every((one) => owner.namedBy?.includes(one))) return undefined;
  const kept = owner.project === stored?.project ? listReferrers(view, name) : [];
  return change(view, name, {
    ...owner,
    namedBy: [...new Set([...kept, ...referrers])].sort(),
    destroyedMs: undefined,
  });
}

/**
 * Returns the project of a service that version 0.5.0 has destroyed. A hyphen follows the project in the name of the service, and an underscore or
 * a slash in the path of its volume, so at most one project fits both.
 */
function recoverProject(name: string, volumes: readonly string[]): string | undefined {
  const projects = [...name.matchAll(/-/g)].map(({ index }) => name.slice(0, index));
  const fits = (project: string, path: string) =>
    path.startsWith(`${NAMED}${project}_`) || path.startsWith(`/var/lib/rkt/projects/${project}/`);
  return projects.find((project) => volumes.some((path) => fits(project, path)));
}

/** Returns the changes that record the project of every service, and free the names that nothing refers to any more. */
export function planOwners(view: ServiceView, nowMs: number): OwnerChange[] {
  const [services, owners] = [view.fleet.serviceEntries("service"), view.all("owner")];
  const pinned = listPinnedVolumes(view);
  const changes: OwnerChange[] = [];
  for (const record of view.listedServices()) {
    const owner = describeOwner(view, record, nowMs);
    if (owner !== owners.get(record.name)) changes.push(change(view, record.name, owner));
  }
  for (const [name, volumes] of pinned) {
    const isUnknown = !services.has(name) && !view.fleet.serviceEntries("owner").has(name);
    const project = isUnknown ? recoverProject(name, volumes) : undefined;
    if (project !== undefined) changes.push(change(view, name, { project, sinceMs: nowMs, destroyedMs: nowMs }));
  }
  const counts = new Map<string, number>();
  const destroyed = [...owners].filter(([name]) => !services.has(name));
  for (const [name, owner] of destroyed.sort(([, a], [, b]) => (b.destroyedMs ?? nowMs) - (a.destroyedMs ?? nowMs))) {
    const { project, destroyedMs, isOneOff } = owner;
    const isNeeded = pinned.has(name) || view.get("pruned", name) !== undefined || listReferrers(view, name).length > 0;
    if (!isNeeded && !isOneOff) counts.set(project, (counts.get(project) ?? 0) + 1);
    const isOld = nowMs - (destroyedMs ?? nowMs) >= EXPIRY_MS || (counts.get(project) ?? 0) > DESTROYED_MAX;
    if (!isNeeded && (isOneOff === true || (destroyedMs !== undefined && isOld)))
      changes.push(change(view, name, undefined));
    else if (destroyedMs === undefined) changes.push(change(view, name, { ...owner, destroyedMs: nowMs }));
  }
  return changes;
}
