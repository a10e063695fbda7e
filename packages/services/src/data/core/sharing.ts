// Finds the replicas of a command that have to share a machine, and the facts that tie them to one.

import type { ServiceView } from "@keelson/service-records/core";
import { isNameOfProject, parseReplicaUnit, replicaUnit } from "@keelson/service-records/schemas";
import type { MachineId, UnitName } from "@keelson/types";
import { globMatches, type Requirements, unnamedVolumeTarget } from "@keelson/unit";
import { type Proposal, requirementsOf } from "../../core/proposal.ts";
import type { Pin } from "./pins.ts";
import { isData, isManaged, nameVolume, overlap } from "./volumes.ts";

/** The cluster, with the pins as the command has left them so far. */
export interface Site {
  readonly view: ServiceView;
  readonly pins: ReadonlyMap<UnitName, Pin>;
  readonly proposals: readonly Proposal[];
  /** The names of all services of the command, which may take several transactions. */
  readonly deployed: readonly string[];
  readonly forgetData: readonly string[];
}

/** A replica with local volumes. */
export interface Sharer {
  readonly unit: UnitName;
  readonly index: number;
  readonly proposal: Proposal;
  readonly requirements: Requirements;
  readonly volumes: readonly string[];
  /** The volumes that its pin does not list yet. */
  readonly gained: readonly string[];
}

/** A fact that leaves a replica only some machines. */
export interface Anchor {
  readonly sharer: Sharer;
  readonly machines: readonly MachineId[];
  /** Such as `shop_rows is on m1`. */
  readonly fact: string;
  /** The name of the volume, if the replica gains one that exists. */
  readonly volume?: string;
  /** Whether the replica would miss data on any other machine. */
  readonly hasData: boolean;
}

export const nameSharer = ({ unit, proposal }: Sharer): string =>
  proposal.settings.replicas > 1 ? unit : proposal.name;

export function listSharers({ view, pins, proposals }: Site): Sharer[] {
  const withVolumes = proposals.filter((one) => !one.runtime.isGlobal && requirementsOf(one).volumes !== undefined);
  if (withVolumes.length === 0) return [];
  const mountPoints = [...view.fleet.eachUnit()].flatMap(({ requirements }) => requirements.mountPoints ?? []);
  const sharers: Sharer[] = [];
  for (const proposal of withVolumes.filter((one) => !awaitsDevice(view, one))) {
    for (let index = 1; index <= Math.max(1, proposal.settings.replicas); index++) {
      const unit = replicaUnit(proposal.name, index);
      const requirements = requirementsOf(proposal, index);
      const volumes = (requirements.volumes ?? []).filter((path) => !mountPoints.includes(path));
      const gained = volumes.filter((path) => pins.get(unit)?.volumes.includes(path) !== true);
      // A replica that runs with `Pin=false` is pinned where it is, during its rollout.
      const isUnpinned = view.fleet.unit(unit)?.requirements.isPinned === false;
      if (volumes.length > 0 && !isUnpinned) sharers.push({ unit, index, proposal, requirements, volumes, gained });
    }
  }
  return sharers;
}

/** Only its mount unit says that a volume is on a device. fleetctl starts that unit after a dry run of the deploy. */
function awaitsDevice(view: ServiceView, { options }: Proposal): boolean {
  const required = options.filter(({ name }) => name === "Requires").map(({ value }) => value);
  return required.some((unit) => unit.endsWith("-volume.service") && view.fleet.unit(unit) === undefined);
}

/** Returns the replicas in groups that are connected by new volumes. An existing volume is an anchor instead. */
export function groupSharers(site: Site, sharers: readonly Sharer[]): Sharer[][] {
  const isNew = (sharer: Sharer, path: string) => !isData(path) || listHolders(site, sharer, path).length === 0;
  const fresh = new Map(sharers.map((one) => [one, one.gained.filter((path) => isNew(one, path))]));
  const needs = (a: Sharer, b: Sharer) =>
    fresh.get(a)?.some((path) => b.volumes.some((other) => overlap(path, other))) === true &&
    !hasOwnCopy(a, b.unit, b.requirements);
  const left = new Set(sharers);
  const groups: Sharer[][] = [];
  for (const first of left) {
    const group = [first];
    left.delete(first);
    for (const member of group) {
      const tied = [...left].filter((other) => needs(member, other) || needs(other, member));
      group.push(...tied);
      for (const other of tied) left.delete(other);
    }
    groups.push(group);
  }
  return groups;
}

/** Units that conflict, or that both name their machine, are meant to have a volume each under the same name. */
function hasOwnCopy({ unit, requirements }: Sharer, other: UnitName, ofOther: Requirements | undefined): boolean {
  if (requirements.conflicts.some((glob) => globMatches(glob, other))) return true;
  if (ofOther?.conflicts.some((glob) => globMatches(glob, unit))) return true;
  return requirements.machineId !== undefined && ofOther?.machineId !== undefined;
}

/** Returns the machines that have a volume. If no pin names it, those count on which its project has a part of it. */
function listHolders({ view, pins, proposals }: Site, sharer: Sharer, path: string): MachineId[] {
  const isShared = ([unit]: readonly [UnitName, Pin]) => {
    const { service, index } = parseReplicaUnit(unit) ?? {};
    const proposal = proposals.find(({ name }) => name === service);
    const requirements = proposal === undefined ? view.fleet.unit(unit)?.requirements : requirementsOf(proposal, index);
    return unit === sharer.unit || !hasOwnCopy(sharer, unit, requirements);
  };
  const isOfProject = (unit: UnitName) =>
    isNameOfProject(sharer.proposal.runtime.project, parseReplicaUnit(unit)?.service ?? "");
  const whole = [...pins].filter(([, { volumes }]) => volumes.includes(path));
  const parts = [...pins].filter(
    ([unit, { created }]) => isOfProject(unit) && created.some((one) => overlap(one, path)),
  );
  const holders = (whole.length > 0 ? whole : parts).filter(isShared);
  return [...new Set(holders.map(([, { machineId }]) => machineId))];
}

export function listAnchors(site: Site, sharer: Sharer): Anchor[] {
  const { view } = site;
  const { proposal, requirements } = sharer;
  const ofPin = findPinAnchor(site, sharer);
  const ofVolumes = sharer.gained.filter(isData).flatMap((path) => findVolumeAnchor(site, sharer, path) ?? []);
  if (requirements.machineId === undefined) return ofPin === undefined ? ofVolumes : [ofPin, ...ofVolumes];

  const machines = view
    .machinesFor({ machineMetadata: {} })
    .filter((id) => id.startsWith(requirements.machineId ?? ""));
  const [machineId] = machines;
  const isLeaving = ofPin?.hasData === true && ofPin.machines[0] !== machineId;
  // `checkMachine` judges a `MachineID=` that contradicts the service's own data.
  if (machineId === undefined || isLeaving) return [];
  const fact = `${proposal.name} asks for ${view.nameOf(machineId)}`;
  return [{ sharer, machines, fact, hasData: ofPin?.hasData === true }, ...ofVolumes];
}

/** A replica also stays with the volumes that it has given up, so that a rollback finds them. */
function findPinAnchor({ view, pins }: Site, sharer: Sharer): Anchor | undefined {
  const pin = pins.get(sharer.unit);
  if (pin === undefined) return undefined;
  const isUsed = (path: string) =>
    unnamedVolumeTarget(path) !== undefined || sharer.volumes.some((one) => overlap(one, path));
  const hasData = pin.volumes.some(isUsed);
  if (!hasData && view.fleet.machine(pin.machineId) === undefined) return undefined;
  const fact = `${nameSharer(sharer)} has its volumes on ${view.nameOf(pin.machineId)}`;
  return { sharer, machines: [pin.machineId], fact, hasData };
}

function findVolumeAnchor(site: Site, sharer: Sharer, path: string): Anchor | undefined {
  const { view, forgetData } = site;
  const name = nameVolume({ unit: sharer.unit, path });
  const machines = listHolders(site, sharer, path);
  // With `MachineID=`, the user says which machine's directory is meant, or may be preparing a restore there.
  const isOffline = machines.every((id) => view.fleet.machine(id) === undefined);
  const isGivenUp = forgetData.includes(name) || forgetData.includes(path);
  const isChosen = sharer.requirements.machineId !== undefined && (!isManaged(path) || isOffline || isGivenUp);
  if (machines.length === 0 || isChosen) return undefined;
  const fact = `${name} is on ${machines.map((id) => view.nameOf(id)).join(" and ")}`;
  return { sharer, machines, fact, volume: name, hasData: true };
}
