// An unnamed volume leaves its pin as soon as the user gives it up, or it would keep the service on its machine. The
// service's record remembers it instead, because a revert or a rollback can return to code that needs it.

import type { ServiceView } from "@keelson/service-records/core";
import type { ServiceRecord } from "@keelson/service-records/schemas";
import { unnamedVolumeTarget } from "@keelson/unit";
import { listPossibleSpecs } from "../../core/progress.ts";
import type { Proposal } from "../../core/proposal.ts";
import { changePin, type PinChange } from "./pins.ts";
import { listStoredVolumes, listUnnamedTargets, nameVolume } from "./volumes.ts";

export type GivenUp = NonNullable<ServiceRecord["givenUpVolumes"]>[number];

/** Returns `givenUpVolumes` after a command whose `--forget-data` has changed some pins. */
export function noteGivenUp(
  view: ServiceView,
  { name, wanted, givenUpVolumes = [] }: ServiceRecord,
  pins: readonly PinChange[],
  forgetData: readonly string[],
): GivenUp[] | undefined {
  const dropped = listStoredVolumes(view, name).filter((volume) => {
    const isUnpinned = pins.some(({ unit, pin }) => unit === volume.unit && !pin.volumes.includes(volume.path));
    return isUnpinned && (forgetData.includes(nameVolume(volume)) || forgetData.includes(volume.path));
  });
  if (dropped.length === 0) return undefined;
  const earlier = givenUpVolumes.filter(({ path }) => !dropped.some((one) => one.path === path));
  return [...earlier, ...dropped.map((volume) => ({ ...volume, revision: wanted.revision }))];
}

const listUnpinned = (view: ServiceView, { givenUpVolumes = [] }: ServiceRecord): GivenUp[] =>
  givenUpVolumes.filter(({ unit, path }) => view.fleet.pin(unit)?.volumes.includes(path) !== true);

/** Returns the given-up volumes that an earlier revision of a service has used. */
export const listUsedBy = (view: ServiceView, service: ServiceRecord, revision: number): GivenUp[] =>
  listUnpinned(view, service).filter((volume) => revision < volume.revision);

/** Returns the given-up volumes that a service uses again after a rollback. */
export function listRegained(view: ServiceView, service: ServiceRecord, proposal: Proposal): GivenUp[] {
  const targets = listUnnamedTargets(proposal);
  return listUnpinned(view, service).filter(({ path }) => targets.some((one) => one === unnamedVolumeTarget(path)));
}

/** Reports whether a service returns to a given-up volume if its new version fails. */
export function mayReturnToUnnamed(view: ServiceView, service: ServiceRecord, path: string): boolean {
  const used = listPossibleSpecs(service).flatMap(({ revision }) => listUsedBy(view, service, revision));
  return used.some((volume) => volume.path === path);
}

/** Reports whether a replica has got other data on another machine since it gave up a volume. */
export function isOutOfReach({ fleet }: ServiceView, { unit, machineId }: GivenUp): boolean {
  const pin = fleet.pin(unit);
  return pin !== undefined && pin.machineId !== machineId;
}

/** Brings replicas back to their volumes. If those must exist, a replica does not start without them. */
export function pinAgain(view: ServiceView, volumes: readonly GivenUp[], mustExist: boolean): PinChange[] {
  return volumes.map(({ unit, machineId }) => {
    const paths = volumes.filter((one) => one.unit === unit).map(({ path }) => path);
    const old = view.fleet.pin(unit) ?? { volumes: [], created: [] };
    const created = mustExist ? [...old.created, ...paths] : old.created;
    return changePin(view, unit, { machineId, volumes: [...old.volumes, ...paths], created });
  });
}
