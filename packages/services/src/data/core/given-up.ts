// A rollback can return a service to a volume that the user has given up. The project has kept its data elsewhere since
// then, perhaps in another service or outside the cluster, and the earlier code would miss all of that.
import type { ServiceView } from "@keelson/service-records/core";
import { parseReplicaUnit, replicaUnit, ServiceError } from "@keelson/service-records/schemas";
import { quoteShellWord } from "@keelson/types";
import { type Proposal, refusal, requirementsOf } from "../../core/proposal.ts";
import type { DataOptions } from "./guard.ts";
import { listStoredVolumes, listVolumes, NAMED, nameVolume, overlap, type Volume } from "./volumes.ts";

/** Refuses to start a service on its earlier data if that is outdated or deleted. @throws ServiceError */
export function checkGivenUpVolumes(view: ServiceView, proposal: Proposal, options: DataOptions): void {
  const { name } = proposal;
  const unit = replicaUnit(name, 1);
  const stored = listStoredVolumes(view, name).map(({ path }) => path);
  const pinning = requirementsOf(proposal).volumes ?? [];
  const pinned = [...view.fleet.pins()].flatMap(([, { volumes }]) => volumes);
  for (const volume of listVolumes(proposal.options, unit)) {
    const { path } = volume;
    if (isCurrent(view, name, volume, options)) continue;
    if (stored.includes(path))
      throw new ServiceError(
        `${name} would return to the volume ${nameVolume({ unit, path })}, which you have given up. It lacks everything that was written elsewhere since then. To go on with that old data, add --force`,
      );
    if (path.startsWith(NAMED) && pinning.includes(path) && !pinned.some((one) => overlap(one, path)))
      throw new ServiceError(
        `${name} would return to the volume ${nameVolume({ unit, path })}, which no longer exists. To start with an empty one, add --force`,
      );
  }
}

/** Reports whether a volume that a service gets in a rollback has the present data. */
function isCurrent(view: ServiceView, service: string, { path, isWritable }: Volume, options: DataOptions): boolean {
  const { orphans = [], together = [] } = options;
  const users = listPresentUsers(view, path, options);
  // A reader and a pruned service rely on the others.
  if (!isWritable || view.listedService(service) === undefined) return users.length > 0;
  // A service that has given the volume up has written elsewhere, even if a backup job still mounts it.
  const isHandingBack = (user: string) => {
    const earlier = together.find(({ name }) => name === user);
    return earlier === undefined ? orphans.includes(user) : !mounts(user, earlier.options, path);
  };
  return users.some((user) => user === service || isHandingBack(user));
}

const mounts = (service: string, options: Proposal["options"], volume: string): boolean =>
  listVolumes(options, replicaUnit(service, 1)).some(({ path }) => overlap(path, volume));

function listPresentUsers(view: ServiceView, path: string, { current }: DataOptions): string[] {
  const units = Array.from(view.fleet.units()).filter(({ requirements }) =>
    requirements.volumes?.some((one) => overlap(one, path)),
  );
  // A stopped service has no units.
  const files = [...(current ?? [])].filter(([service, { options }]) => mounts(service, options, path));
  return [...units.map(({ name }) => parseReplicaUnit(name)?.service ?? name), ...files.map(([service]) => service)];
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
