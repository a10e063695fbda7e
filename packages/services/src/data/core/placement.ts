// Services that share volumes must run on the machine that has them. The scheduler sees one replica at a time, and only
// when it starts, so the command decides for each group and writes that into the pins.

import { reconcile } from "@keelson/fleet";
import { type MachineId, quoteShellWord } from "@keelson/types";
import { readMachineMetadata, refusal } from "../../core/proposal.ts";
import { checkOwnCopy } from "./copies.ts";
import { changePin, type Pin, type PinChange } from "./pins.ts";
import { type Anchor, groupSharers, listAnchors, listSharers, nameSharer, type Sharer, type Site } from "./sharing.ts";
import { isData, nameVolume } from "./volumes.ts";

/** Pins the replicas that gain a volume. @throws ServiceError if no machine has all the volumes of a group */
export function pinSharers(site: Site): PinChange[] {
  const sharers = listSharers(site);
  for (const sharer of sharers) {
    checkOwnCopy(site, sharer);
    // The pin of a host directory outlasts `AtMostOnce=`, with which its replica may have moved.
    const home = sharer.gained.length === 0 ? site.pins.get(sharer.unit)?.machineId : undefined;
    if (home !== undefined) checkReachable(site, sharer, home);
  }
  if (sharers.every(({ gained }) => gained.length === 0)) return [];
  const changes: PinChange[] = [];
  for (const group of groupSharers(site, sharers)) {
    const machineId = group.some(({ gained }) => gained.length > 0) ? findMachine(site, group) : undefined;
    if (machineId === undefined) continue;
    for (const sharer of group) checkReachable(site, sharer, machineId);
    // The further replicas of a service follow the first one's pin.
    const firsts = group.filter(({ index }) => index === 1);
    for (const sharer of firsts.filter((one) => mayPin(site, one, machineId)))
      changes.push(changePin(site.view, sharer.unit, extendPin(site, sharer, machineId)));
  }
  return changes;
}

/** Returns undefined if the scheduler will keep the group together by itself. @throws ServiceError */
function findMachine(site: Site, group: readonly Sharer[]): MachineId | undefined {
  for (const sharer of group) checkUnplacedUsers(site, sharer);
  const anchors = group.flatMap((sharer) => listAnchors(site, sharer));
  const [first] = anchors;
  if (first === undefined)
    return staysTogether(site, group) ? undefined : chooseMachine(site, group, listFitting(site, group));
  const common = first.machines.filter((id) => anchors.every(({ machines }) => machines.includes(id)));
  if (common.length === 0) throw refuseSplit(site, group, first, anchors);
  const isOneService = group.every(({ proposal }) => proposal === first.sharer.proposal);
  if (isOneService && !anchors.some(({ hasData }) => hasData)) return undefined;
  return common.length === 1 ? common[0] : chooseMachine(site, group, common);
}

/** A running replica stops before it goes to its volumes, and that cannot be reverted. @throws ServiceError */
function checkReachable({ view }: Site, { unit, proposal }: Sharer, machineId: MachineId): void {
  const present = view.fleet.unit(unit)?.target;
  if (present === undefined || present === machineId) return;
  if (view.fleet.machine(present) === undefined) return;
  const isOffline = view.fleet.machine(machineId) === undefined;
  if (isOffline || Object.keys(view.fleet.cordonsOf(machineId)).length > 0)
    throw refusal(
      proposal,
      "",
      `${proposal.name} would stop and wait for ${view.nameOf(machineId)}, which has its volumes but is ${isOffline ? "offline" : "cordoned"}. Deploy it when that machine is back`,
    );
}

/** The scheduler may at any moment choose another machine for a service that is about to create a volume. @throws ServiceError */
function checkUnplacedUsers({ view, pins, deployed }: Site, { proposal, unit, gained }: Sharer): void {
  const unpinned = gained.filter(
    (path) => isData(path) && !pins.values().some(({ volumes }) => volumes.includes(path)),
  );
  for (const other of unpinned.length === 0 ? [] : view.listedServices()) {
    const path = other.wanted.writes?.find((one) => unpinned.includes(one));
    if (path === undefined || other.phase !== "deploying" || deployed.includes(other.name)) continue;
    throw refusal(
      proposal,
      "",
      `${other.name} is about to create the volume ${nameVolume({ unit, path })}, on a machine that is not known yet. Wait until its deploy has ended`,
    );
  }
}

/** The scheduler keeps the users of a volume together, unless it is about to place their earlier revisions. */
function staysTogether({ view }: Site, group: readonly Sharer[]): boolean {
  const services = new Set(group.map(({ proposal }) => proposal.name));
  if (services.size > 1 && services.values().some((name) => view.listedService(name)?.wanted.hasVolumes)) return false;
  return group.some((first) => first.volumes.some((path) => group.every(({ volumes }) => volumes.includes(path))));
}

/** Returns the machines with the labels that a group needs, those with the fewest units first. */
function listFitting({ view }: Site, group: readonly Sharer[]): MachineId[] {
  const lists = group.map(({ proposal }) => view.machinesFor({ machineMetadata: readMachineMetadata(proposal) }));
  const countUnits = (id: MachineId) => [...view.fleet.unitsFor(id)].length;
  const fitting = (lists[0] ?? []).filter((id) => lists.every((list) => list.includes(id)));
  return fitting.sort((a, b) => countUnits(a) - countUnits(b));
}

/** Returns the first of some machines on which the scheduler could run a whole group. */
function chooseMachine(site: Site, group: readonly Sharer[], machines: readonly MachineId[]): MachineId | undefined {
  const cluster = site.view.fleet.cluster();
  const others = cluster.jobs.filter(({ name }) => !group.some(({ unit }) => unit === name));
  const order = Number.MAX_SAFE_INTEGER;
  const own = group.map(
    ({ unit, requirements }) => ({ name: unit, order, desired: "launched", requirements }) as const,
  );
  return machines.find((machineId) => {
    const pins = new Map(site.pins);
    for (const sharer of group) pins.set(sharer.unit, extendPin(site, sharer, machineId));
    const { waiting } = reconcile({ ...cluster, jobs: [...others, ...own], pins });
    return !group.some(({ unit }) => waiting.has(unit));
  });
}

/** A replica whose `MachineID=` contradicts its pin keeps that until the user moves it. */
function mayPin({ pins }: Site, { unit, gained, requirements }: Sharer, machineId: MachineId): boolean {
  if (gained.length === 0) return false;
  if (requirements.machineId === undefined) return true;
  return machineId.startsWith(requirements.machineId) && (pins.get(unit)?.machineId ?? machineId) === machineId;
}

function extendPin({ pins }: Site, { unit, volumes }: Sharer, machineId: MachineId): Pin {
  const stored = pins.get(unit);
  const old = stored?.machineId === machineId ? stored : { volumes: [], created: [] };
  return { machineId, volumes: [...old.volumes, ...volumes], created: old.created };
}

function refuseSplit(site: Site, group: readonly Sharer[], first: Anchor, anchors: readonly Anchor[]) {
  const names = [...new Set(group.map(({ proposal }) => proposal.name))];
  const subject = names.length === 1 ? "all its volumes" : `all the volumes that ${names.join(" and ")} need`;
  const facts = [...new Set(anchors.map(({ fact }) => fact))].join(", ");
  const other = anchors.find(({ machines }) => !first.machines.some((id) => machines.includes(id)));
  return refusal(
    first.sharer.proposal,
    "",
    `no machine has ${subject}: ${facts}. ${describeRemedy(site, first, other)}`,
  );
}

function describeRemedy({ view }: Site, { sharer }: Anchor, other: Anchor | undefined): string {
  const general = "Bring them together (see: fleetctl move --help)";
  const [target] = other?.machines ?? [];
  if (other === undefined || target === undefined) return general;
  const namesMachine = sharer.requirements.machineId !== undefined;
  if (!namesMachine && view.fleet.pin(sharer.unit) !== undefined)
    return `First run fleetctl move ${nameSharer(sharer)} ${view.nameOf(target)}`;
  if (namesMachine && other.sharer === sharer && other.volume !== undefined)
    return `${general}. To give it an empty volume of its own, add --forget-data ${quoteShellWord(other.volume)}`;
  return general;
}
