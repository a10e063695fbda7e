// A rollback can return a service to a volume that the user has given up. The project has kept its data elsewhere since
// then, perhaps in another service or outside the cluster, and the earlier code would miss all of that.
import type { ServiceView } from "@keelson/service-records/core";
import { parseReplicaUnit, replicaUnit, ServiceError } from "@keelson/service-records/schemas";
import { quoteShellWord } from "@keelson/types";
import { unnamedVolumeTarget } from "@keelson/unit";
import { type Proposal, refusal, requirementsOf } from "../../core/proposal.ts";
import type { DataOptions } from "./guard.ts";
import {
  listStoredVolumes,
  listUnnamedTargets,
  listVolumes,
  NAMED,
  nameVolume,
  overlap,
  type StoredVolume,
  type Volume,
} from "./volumes.ts";

/** Refuses to start a service on its earlier data if that is outdated or deleted. @throws ServiceError */
export function checkGivenUpVolumes(view: ServiceView, proposal: Proposal, options: DataOptions): void {
  const { name } = proposal;
  const unit = replicaUnit(name, 1);
  const stored = listStoredVolumes(view, name).map(({ path }) => path);
  const pinning = requirementsOf(proposal).volumes ?? [];
  const pinned = [...view.fleet.pins()].flatMap(([, { volumes }]) => volumes);
  for (const volume of listVolumes(proposal.options, unit)) {
    const { path, isWritable } = volume;
    if (isCurrent(view, name, volume, options)) continue;
    if (stored.includes(path)) throw refuseOutdated(name, nameVolume({ unit, path }));
    const isUnknown = pinning.includes(path) && !pinned.some((one) => overlap(one, path));
    if (isUnknown && (isWritable || path.startsWith(NAMED))) throw refuseDeleted(name, nameVolume({ unit, path }));
  }
  const [target] = listPrunedTargets(view, proposal);
  if (target === undefined) return;
  const refuse = stored.some((path) => unnamedVolumeTarget(path) === target) ? refuseOutdated : refuseDeleted;
  throw refuse(name, `${name}:${target}`);
}

export const isForgotten = (volume: StoredVolume, { forgetData = [] }: DataOptions): boolean =>
  forgetData.includes(nameVolume(volume)) || forgetData.includes(volume.path);

/**
 * Reports whether the user gives up the volume that a service, or its successor, has in the place of an earlier one. That
 * confirms the return to the earlier volume. Giving up a cache at another path does not.
 */
export function givesUpReplacement(view: ServiceView, earlier: Proposal, options: DataOptions): boolean {
  const { orphans = [], current } = options;
  const mounts = listVolumes(earlier.options, replicaUnit(earlier.name, 1));
  const targets = [...mounts.map(({ target }) => target), ...listUnnamedTargets(earlier)];
  const isInPlace = (service: string, { unit, path }: StoredVolume) => {
    const mount = listVolumes(current?.get(service)?.options ?? [], unit).find((one) => one.path === path);
    const target = unnamedVolumeTarget(path) ?? mount?.target;
    // A program without a container has no mount points.
    return targets.some((one) => (one === undefined || target === undefined ? one === target : overlap(one, target)));
  };
  return [earlier.name, ...orphans].some((service) =>
    listStoredVolumes(view, service).some((volume) => isForgotten(volume, options) && isInPlace(service, volume)),
  );
}

const refuseOutdated = (service: string, volume: string) =>
  new ServiceError(
    `${service} would return to the volume ${volume}, which you have given up. It lacks everything that was written elsewhere since then. To go on with that old data, add --force`,
  );

const refuseDeleted = (service: string, volume: string) =>
  new ServiceError(
    `${service} would return to the volume ${volume}, which no longer exists. To start with an empty one, add --force`,
  );

/** No other service can take over an unnamed volume. So those of a pruned service that has run were given up. */
function listPrunedTargets(view: ServiceView, proposal: Proposal): string[] {
  const { name, runtime } = proposal;
  const hasRun = view.listedService(name) === undefined && view.get("pruned", name)?.good !== undefined;
  const isPinned = requirementsOf(proposal).isPinned !== false && !runtime.isGlobal && !runtime.isJob;
  return hasRun && isPinned ? listUnnamedTargets(proposal) : [];
}

/** Reports whether a volume that a service gets in a rollback has the present data. */
function isCurrent(view: ServiceView, service: string, { path, isWritable }: Volume, options: DataOptions): boolean {
  const { orphans = [], together = [] } = options;
  const users = listPresentUsers(view, path, options);
  if (!isWritable) return users.length > 0;
  // A volume that is only read, perhaps for an import, has stopped following the project's data.
  const writers = users.filter((user) => !onlyReads(user, path));
  if (writers.length === 0) return false;
  // A pruned service relies on the others.
  if (view.listedService(service) === undefined || users.some(({ name }) => name === service)) return true;
  // A service that has given the volume up has written elsewhere, even if a backup job still mounts it.
  return writers.some(({ name }) => {
    const earlier = together.find((one) => one.name === name);
    return earlier === undefined ? orphans.includes(name) : listMounts(earlier, path).length === 0;
  });
}

/** A service or a plain unit, with its unit file. */
type User = Pick<Proposal, "name" | "options">;

const listMounts = ({ name, options }: User, volume: string): Volume[] =>
  listVolumes(options, replicaUnit(name, 1)).filter(({ path }) => overlap(path, volume));

function onlyReads(user: User, volume: string): boolean {
  const mounts = listMounts(user, volume);
  return mounts.length > 0 && mounts.every(({ isWritable }) => !isWritable);
}

function listPresentUsers(view: ServiceView, path: string, { current }: DataOptions): User[] {
  const units = Array.from(view.fleet.units()).filter(({ requirements }) =>
    requirements.volumes?.some((one) => overlap(one, path)),
  );
  const running = units.map(({ name, options }) => ({ name: parseReplicaUnit(name)?.service ?? name, options }));
  // A stopped service has no units.
  const files = Array.from(current ?? [], ([name, { options }]) => ({ name, options }));
  return [...running, ...files.filter((file) => listMounts(file, path).length > 0)];
}

/** Refuses a return to `Pin=false`, because the service would leave its data at the next move. @throws ServiceError */
export function checkUnpinning(view: ServiceView, proposal: Proposal, { current }: DataOptions): void {
  const { name } = proposal;
  const present = current?.get(name);
  if (present === undefined || requirementsOf(proposal).isPinned !== false) return;
  if (requirementsOf({ ...proposal, options: present.options }).isPinned === false) return;
  if (listStoredVolumes(view, name).length > 0)
    throw new ServiceError(
      `the earlier version of ${name} has Pin=false, so its data would have no backups, and would stay behind when it moves. Deploy that version without this setting, or add --force`,
    );
}

/**
 * A replica that loses `Pin=false` is pinned where it runs. Without one, nothing says which machine has the data.
 *
 * @throws ServiceError
 */
export function checkPinning(view: ServiceView, proposal: Proposal, { forgetData = [] }: DataOptions): void {
  const unit = replicaUnit(proposal.name, 1);
  const unpinned = view.listedService(proposal.name)?.good?.unpinned ?? [];
  const { volumes = [], machineId } = requirementsOf(proposal);
  const isPlaced = (machineId ?? view.fleet.unit(unit)?.target ?? view.fleet.pin(unit)) !== undefined;
  if (unpinned.length === 0 || isPlaced || view.machinesFor({ machineMetadata: {} }).length === 1) return;
  const names = volumes.filter((path) => unpinned.includes(path)).map((path) => nameVolume({ unit, path }));
  const volume = names.find((one) => !forgetData.includes(one));
  if (volume !== undefined)
    throw refusal(
      proposal,
      "",
      `it had Pin=false and does not run, so it is not known which machine has the data in the volume ${volume}. Name that machine with MachineID=. If you do not need the data, add --forget-data ${quoteShellWord(volume)}`,
    );
}
