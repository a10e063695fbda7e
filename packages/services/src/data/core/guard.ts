// The one place where services keep the invariant: no command deletes, hides or abandons data unless the user has named that data.

import type { ServiceView } from "@keelson/service-records/core";
import { requireFeature } from "@keelson/service-records/core";
import { type Layout, parseReplicaUnit, replicaUnit, ServiceError, type Spec } from "@keelson/service-records/schemas";
import { quoteShellWord } from "@keelson/types";
import { parseRequirements, parseUnitName, type UnitOption, unnamedVolumeTarget } from "@keelson/unit";
import { nameRelease } from "../../core/catalog.ts";
import { type Proposal, readMachineMetadata, refusal, requirementsOf } from "../../core/proposal.ts";
import { instancesOf } from "../../core/units.ts";
import { explainLoss, type Revision, readLayout } from "./losses.ts";
import { changePin, type PinChange } from "./pins.ts";
import { listVolumesOfFormerNames } from "./renamed.ts";
import { listSharedPaths } from "./shared-storage.ts";
import { isWithin, listStoredVolumes, listVolumes, nameVolume, overlap, type StoredVolume } from "./volumes.ts";
import { findRivals, stripVersion } from "./writers.ts";

/** What a command says about existing data. */
export interface DataOptions {
  /** The volumes that the user gives up, by name or path. */
  readonly forgetData?: readonly string[];
  /** The paths of those among them that a restore only leaves alone. They stay in their pins, so that it can be undone. */
  readonly leftAlone?: readonly string[];
  /** The services of a Compose project that its file no longer contains. */
  readonly orphans?: readonly string[];
  /** Whether the command destroys the orphans. */
  readonly isPruning?: boolean;
  /** The wanted revisions, by service. */
  readonly current?: ReadonlyMap<string, Revision>;
  /** All services of the command, which may take several transactions. */
  readonly together?: readonly Heir[];
  /** Whether code may start on data that it is not known to fit. A restore always may, since it stops all services first. */
  readonly isForced?: boolean;
}

export type Heir = Pick<Proposal, "name" | "options" | "imageConfig" | "dataDirectory"> & {
  readonly image?: Proposal["image"];
  readonly runtime: Pick<Proposal["runtime"], "isGlobal" | "isJob">;
};

interface Loss extends StoredVolume {
  readonly reason: string;
}

/**
 * Refuses changes that would leave data behind, or give it a second writer. Returns the pins that change because the user has given up volumes, and the
 * orphans that must stop before another service takes their volumes.
 *
 * @throws ServiceError
 */
export function guardData(
  view: ServiceView,
  proposals: readonly Proposal[],
  options: DataOptions,
): { pins: PinChange[]; displaced: string[] } {
  const { forgetData = [], orphans = [], isPruning = false } = options;
  const findUnconfirmed = (losses: readonly Loss[]) =>
    losses.filter((loss) => !forgetData.includes(nameVolume(loss)) && !forgetData.includes(loss.path));
  const problems: string[] = [];
  const pins = proposals.flatMap((proposal) => {
    const before = options.current?.get(proposal.name);
    const losses = findLosses(view, proposal, before);
    // A revision that was reverted may have left an unnamed volume that the service has never served from.
    const inUse = losses.filter(
      (loss) => before === undefined || explainLoss(loss, readLayout(before, loss.unit), before) === undefined,
    );
    problems.push(...findUnconfirmed(inUse).map((loss) => refusal(proposal, "", describe(view, loss)).message));
    const inherited = findUnconfirmed([
      ...findRenameLosses(view, proposal, options),
      ...findInheritedLosses(view, proposal, before),
    ]);
    problems.push(...inherited.map((loss) => refusal(proposal, "", describe(view, loss)).message));
    return unpinLosses(view, proposal, losses, options);
  });
  for (const orphan of isPruning ? orphans : [])
    for (const loss of findUnconfirmed(findOrphanLosses(view, orphan, options)))
      problems.push(`--prune would destroy ${orphan}: ${describe(view, loss)}`);
  if (problems.length > 0) throw new ServiceError([...new Set(problems)].join("\n"));
  return { pins, displaced: proposals.flatMap((proposal) => checkWriters(view, proposal, options)) };
}

function describe(view: ServiceView, loss: Loss): string {
  const [name, machine] = [nameVolume(loss), view.nameOf(loss.machineId)];
  return (
    `the data in the volume ${name} on ${machine} ${loss.reason}. Keep the volume as it was, or stop the service and copy ${loss.path} to the new place. ` +
    `If you have copied the data or do not need it, add --forget-data ${quoteShellWord(name)}`
  );
}

/** The replicas of a global service are bound to their machines, and have no pins. A stopped one has no replicas either. */
function listGlobalPlaces(view: ServiceView, name: string, spec: Spec): Omit<StoredVolume, "path">[] {
  const units = [...instancesOf(view, name)];
  if (units.length === 0) return view.machinesFor(spec).map((machineId) => ({ unit: replicaUnit(name, 1), machineId }));
  return units.map(({ name: unit, requirements: { machineId = "" } }) => ({ unit, machineId }));
}

/** Returns the volumes with data that a service uses now, or used before it was destroyed. */
function findHeld(view: ServiceView, name: string, before: readonly UnitOption[] | undefined): StoredVolume[] {
  const good = view.get("service", name)?.good;
  if (good?.runtime.isGlobal === true)
    return listGlobalPlaces(view, name, good).flatMap(({ unit, machineId }) =>
      listVolumes(before ?? [], unit).flatMap(({ path, isWritable }) => (isWritable ? { unit, path, machineId } : [])),
    );
  const own = listStoredVolumes(view, name);
  // After a rename, a service holds the data of its predecessor before it has ever run.
  const inherited = listVolumes(before ?? [], replicaUnit(name, 1)).flatMap(({ path }) => {
    if (own.some((volume) => volume.path === path)) return [];
    const [, pin] = [...view.fleet.pins()].find(([, { created }]) => created.includes(path)) ?? [];
    return pin === undefined ? [] : { unit: replicaUnit(name, 1), path, machineId: pin.machineId };
  });
  const pinned = [...own, ...inherited];
  const shared = findShared(view, name, before).filter(({ path }) => !pinned.some((one) => one.path === path));
  return [...pinned, ...shared].filter((volume) => before === undefined || isUsedForData(view, volume, before));
}

/** Returns the volumes on shared storage of a service that has run. They count as being on any machine. */
function findShared(view: ServiceView, name: string, options: readonly UnitOption[] | undefined): StoredVolume[] {
  const record = view.get("service", name);
  if (options === undefined || record?.good === undefined || record.wanted.runtime.isJob) return [];
  const unit = replicaUnit(name, 1);
  const [anyMachine = ""] = view.machinesFor(record.wanted);
  const machineId = view.fleet.unit(unit)?.target ?? anyMachine;
  const paths = listSharedPaths(view, { name, options, runtime: record.wanted.runtime });
  return paths.map((path) => ({ unit, path, machineId }));
}

/** `AtMostOnce=` ends the pin of a host directory, and only the user knows whether the other machines have it. */
function explainUnpinning(view: ServiceView, { path }: StoredVolume, proposal: Proposal): string | undefined {
  const present = view.get("service", proposal.name)?.wanted.runtime;
  if (present === undefined || present.fenceMs !== undefined || proposal.runtime.fenceMs === undefined)
    return undefined;
  const isUnpinned = listSharedPaths(view, proposal).includes(path) && !isWithin(path, "/var/lib");
  return isUnpinned ? "would be left behind at the next move, unless all machines share that directory" : undefined;
}

/** No pin holds a global service on its machines, so other labels take it away from its volumes. */
function explainRelocation(view: ServiceView, { machineId }: StoredVolume, proposal: Proposal): string | undefined {
  const good = view.get("service", proposal.name)?.good;
  if (good?.runtime.isGlobal !== true || !view.machinesFor(good).includes(machineId)) return undefined;
  const machines = view.machinesFor({ machineMetadata: readMachineMetadata(proposal) });
  return machines.includes(machineId) ? undefined : "would be left behind, since the service would leave that machine";
}

/** A read-only mount counts if the service was the last to write to the volume. */
function isUsedForData(view: ServiceView, volume: StoredVolume, options: readonly UnitOption[]): boolean {
  if (unnamedVolumeTarget(volume.path) !== undefined) return true;
  const mounts = listVolumes(options, volume.unit).filter(({ path }) => path === volume.path);
  return mounts.some(({ isWritable }) => isWritable || recallLayout(view, volume) !== undefined);
}

/** Returns how a service has used a volume when it last wrote to it. */
function findLayout(view: ServiceView, volume: StoredVolume, before: Revision | undefined): Layout | undefined {
  const present = before && readLayout(before, volume.unit);
  const isWritten = present?.volumes.some(({ path }) => path === volume.path) === true;
  const isCurrent = isWritten || unnamedVolumeTarget(volume.path) !== undefined;
  return (isCurrent ? present : undefined) ?? recallLayout(view, volume);
}

function findLosses(view: ServiceView, proposal: Proposal, before: Revision | undefined): Loss[] {
  const held = findHeld(view, proposal.name, before?.options);
  return held.flatMap((volume) => {
    const layout = findLayout(view, volume, before);
    const reason =
      explainLoss(volume, layout, proposal) ??
      explainUnpinning(view, volume, proposal) ??
      explainRelocation(view, volume, proposal);
    // The name of a destroyed service may be used for another program, unless that has a new volume in place of the old one.
    const isReused =
      before === undefined &&
      unnamedVolumeTarget(volume.path) === undefined &&
      (layout === undefined || isOtherProgram(layout, proposal)) &&
      !writes(proposal, volume.path) &&
      listVolumes(proposal.options, volume.unit).every(({ path }) => held.some((one) => one.path === path));
    return reason === undefined || isReused ? [] : { ...volume, reason };
  });
}

/** Returns how the volume's record says that a service has last written to it, unless it has given that up. */
function recallLayout(view: ServiceView, { unit, path, machineId }: StoredVolume): Layout | undefined {
  const records = [...view.all("volume").values()].filter((one) => one.machineId === machineId && !one.isRemoved);
  const writers = records.filter((one) => isWithin(path, one.path)).flatMap((one) => one.writers ?? []);
  const layout = writers.find((one) => one.unit === unit)?.layout;
  return layout?.volumes.some((one) => one.path === path) ? layout : undefined;
}

/** Reports whether an image has another name, and expects no data where the earlier one had it. */
function isOtherProgram(before: Layout, { image, imageConfig }: Proposal): boolean {
  const isExpected = before.volumes.some(({ target }) => imageConfig?.volumes.some((one) => one === target));
  return stripVersion(before.image) !== stripVersion(image) && !isExpected;
}

const writes = ({ name, options }: Pick<Proposal, "name" | "options">, volume: string): boolean =>
  listVolumes(options, replicaUnit(name, 1)).some(({ path, isWritable }) => isWritable && isWithin(volume, path));

/** A service that takes over a volume must run on its machine, and find the data at the usual path. */
function explainHeirLoss(view: ServiceView, volume: StoredVolume, layout: Layout | undefined, heir: Heir) {
  const { machineId = "" } = parseRequirements(heir.options, parseUnitName(replicaUnit(heir.name, 1))).requirements;
  const holders = [...view.fleet.pins()].flatMap(([, pin]) => (pin.created.includes(volume.path) ? pin.machineId : []));
  const canReach = [volume.machineId, ...holders].some((id) => id.startsWith(machineId));
  return canReach
    ? explainLoss(volume, layout, { ...heir, image: heir.image })
    : `would be left behind, since ${heir.name} asks for another machine`;
}

/** The data of an orphan is safe if one of the remaining services writes to it, and every new writer will find it. */
function findOrphanLosses(view: ServiceView, orphan: string, { current, together = [] }: DataOptions): Loss[] {
  const before = current?.get(orphan);
  // A job, such as a nightly dump, does not serve the data of a server.
  const isJob = view.get("service", orphan)?.wanted.runtime.isJob === true;
  const candidates = together.filter(({ runtime }) => isJob || runtime.isJob !== true);
  return findHeld(view, orphan, before?.options).flatMap((volume) => {
    const layout = findLayout(view, volume, before);
    const isBeside = (name: string) =>
      (view.fleet.pin(replicaUnit(name, 1))?.machineId ?? volume.machineId) === volume.machineId;
    const hasWritten = ({ name }: Heir) => writes({ name, options: current?.get(name)?.options ?? [] }, volume.path);
    // A service that has already written to that path on another machine has a volume of its own.
    const writers = candidates.filter(
      (heir) => writes(heir, volume.path) && (isBeside(heir.name) || !hasWritten(heir)),
    );
    if (writers.length === 0) return { ...volume, reason: "would be left behind" };
    // A sidecar may go on mounting the volume, while the orphan's program comes back under another name.
    const isSameProgram = ({ image }: Heir) =>
      image !== undefined && stripVersion(image) === stripVersion(layout?.image);
    const renamed = candidates.find((heir) => isSameProgram(heir) && view.listedService(heir.name) === undefined);
    if (renamed !== undefined && !writers.some(isSameProgram))
      return { ...volume, reason: `would be left behind if ${renamed.name} takes its place` };
    const heirs = writers.filter((writer) => !hasWritten(writer));
    // No pin leads an ordinary service to the machines on which a global one has its data.
    const isGlobal = view.get("service", orphan)?.wanted.runtime.isGlobal === true;
    const single = isGlobal ? heirs.find(({ runtime }) => !runtime.isGlobal) : undefined;
    if (single !== undefined) return { ...volume, reason: `would be left behind, since ${single.name} is not global` };
    const [reason] = heirs.flatMap((heir) => explainHeirLoss(view, volume, layout, heir) ?? []);
    return reason === undefined ? [] : { ...volume, reason };
  });
}

/** Returns the volumes that a new service would leave behind if it is a rename without `--prune`. */
function findRenameLosses(view: ServiceView, proposal: Proposal, options: DataOptions): Loss[] {
  if (view.get("service", proposal.name) !== undefined || listStoredVolumes(view, proposal.name).length > 0) return [];
  const deployed = (options.together ?? []).map(({ name }) => name);
  // `findOrphanLosses` checks the orphans of `--prune`.
  const orphans = options.isPruning ? [] : (options.orphans ?? []);
  const unused = listVolumesOfFormerNames(view, proposal, { deployed, orphans }).filter(
    ({ path }) => !writes(proposal, path),
  );
  return unused.map((volume) => ({ ...volume, reason: "would be left behind if this is a rename" }));
}

/** A service that begins to write to a volume whose writers have all been destroyed is their heir. */
function findInheritedLosses(view: ServiceView, proposal: Proposal, before: Revision | undefined): Loss[] {
  const { name } = proposal;
  const isDestroyed = (unit: string) => {
    const service = parseReplicaUnit(unit)?.service;
    const record = service === undefined ? undefined : view.get("service", service);
    return record === undefined || record.phase === "destroying";
  };
  // `findLosses` checks the volumes that it already has.
  const held = findHeld(view, name, before?.options);
  const isGained = (path: string) => writes(proposal, path) && !held.some((one) => overlap(one.path, path));
  return [...view.all("volume").values()].flatMap(({ path, machineId, isRemoved, writers = [] }) => {
    if (isRemoved || !isGained(path) || !writers.every(({ unit }) => isDestroyed(unit))) return [];
    const [reason] = writers.flatMap(
      ({ unit, layout }) => explainHeirLoss(view, { unit, path, machineId }, layout, proposal) ?? [],
    );
    return reason === undefined ? [] : { unit: replicaUnit(name, 1), path, machineId, reason };
  });
}

/**
 * Unpins the unnamed volumes that the user has given up. Named ones stay in the pin, so that a rollback finds them. New volumes are pinned to the same
 * machine, since the user may have copied the data into them.
 */
function unpinLosses(
  view: ServiceView,
  proposal: Proposal,
  losses: readonly Loss[],
  { leftAlone = [] }: DataOptions,
): PinChange[] {
  return [...Map.groupBy(losses, ({ unit }) => unit)].flatMap(([unit, lost]) => {
    const pin = view.fleet.pin(unit);
    if (pin === undefined) return [];
    const isKept = (path: string) =>
      unnamedVolumeTarget(path) === undefined || leftAlone.includes(path) || !lost.some((loss) => loss.path === path);
    const known = new Set([...view.fleet.pins()].flatMap(([, { volumes }]) => volumes));
    const mayStay =
      view.fleet.machine(pin.machineId) !== undefined &&
      pin.machineId.startsWith(requirementsOf(proposal).machineId ?? "");
    const added = listVolumes(proposal.options, unit).flatMap(({ path }) => (mayStay && !known.has(path) ? path : []));
    return changePin(view, unit, {
      ...pin,
      volumes: [...pin.volumes.filter(isKept), ...added],
      created: pin.created.filter(isKept),
    });
  });
}

function isAboutToWrite(view: ServiceView, name: string): boolean {
  const { phase, wanted, good } = view.get("service", name) ?? {};
  if (phase !== "deploying" || good !== undefined || wanted?.hasVolumes !== true || wanted.runtime.isJob) return false;
  return view.fleet.unit(replicaUnit(name, 1)) === undefined;
}

/** Reports whether one deploy has given a volume to some services, even if they had no replicas. */
function wereDeployedOn(view: ServiceView, path: string, names: readonly string[]): boolean {
  const specs = names.map((name) => view.listedService(name)?.wanted);
  const releases = specs.map((spec) => spec?.release && nameRelease(spec.runtime.project, spec.release));
  const isOneRelease = releases.every((release) => Boolean(release) && release === releases[0]);
  return isOneRelease && specs.every((spec) => spec?.writes?.includes(path));
}

/** Returns the orphans whose volumes a service takes. The agent starts the new replica only after the old one has stopped. */
function checkWriters(
  view: ServiceView,
  proposal: Proposal,
  { orphans = [], isPruning, together = [], forgetData = [], isForced }: DataOptions,
): string[] {
  const { machineId, volumes = [] } = requirementsOf(proposal);
  // The volumes of a service are known only when it has a replica, so any of these may be a rival.
  const isNewWriter = volumes.length > 0 && view.get("service", proposal.name)?.good === undefined;
  const unborn = isNewWriter ? orphans.filter((name) => isAboutToWrite(view, name)) : [];
  if (unborn.length > 0 && !isPruning)
    throw refusal(
      proposal,
      "",
      `${unborn.join(", ")} is about to start on a volume, but is no longer in the Compose file. If you have renamed it, add --prune. Otherwise wait until its deploy has ended`,
    );
  const rivals = proposal.settings.replicas === 0 ? [] : findRivals(view, proposal);
  const displaced = rivals.flatMap(({ name, path, isIdle, isTwin }) => {
    const isDestroyed = view.get("service", name)?.phase === "destroying";
    if (isDestroyed || (orphans.includes(name) && isPruning)) {
      requireFeature(view, "volumeTransfer", `handing the volume ${path} from ${name} to ${proposal.name}`);
      return isDestroyed ? [] : name;
    }
    const running = `${name} ${isIdle ? "has no replicas, but still uses" : "already runs on"} the volume ${path}`;
    if (orphans.includes(name))
      throw refusal(
        proposal,
        "",
        `${running}, but is no longer in the Compose file. If you have renamed it, add --prune, which stops it first`,
      );
    // On another machine, the same path is another volume.
    const homes = listStoredVolumes(view, name).map((volume) => volume.machineId);
    const isElsewhere = machineId !== undefined && homes.length > 0 && !homes.some((id) => id.startsWith(machineId));
    // Services that have shared a volume before may be stopped and started as before.
    const hasShared =
      view.get("service", proposal.name) !== undefined &&
      listStoredVolumes(view, proposal.name).some((one) => one.path === path);
    // Under Docker, several projects may share a volume. The takeover of the second one names it, and gives up Docker's copy.
    const isJoined =
      forgetData.some((volume) => path.endsWith(`/volumes/${volume}`)) &&
      proposal.adopted?.some(({ paths }) => paths.includes(path)) === true;
    if (!isTwin || isElsewhere || hasShared || isJoined || wereDeployedOn(view, path, [name, proposal.name])) return [];
    const successor = together.find((other) => other.name === name);
    if (successor === undefined)
      throw refusal(
        proposal,
        "",
        `${running}: destroy ${name} to keep its data, or name another volume. If both are meant to write to it, deploy them in one command`,
      );
    // Its old replica runs until the new one starts, and again if that fails.
    if (!writes(successor, path) && !isForced)
      throw refusal(
        proposal,
        "",
        `${running}, and would not stop first. Deploy without ${name} and with --prune, and then add its new version`,
      );
    return [];
  });
  return [...unborn, ...displaced];
}
