// A pin keeps a service with its data. A service that no longer follows it starts empty on the next machine.
import type { ServiceView } from "@keelson/service-records/core";
import { parseReplicaUnit } from "@keelson/service-records/schemas";
import { quoteShellWord } from "@keelson/types";
import { unnamedVolumeTarget } from "@keelson/unit";
import { type Proposal, refusal, requirementsOf } from "../../core/proposal.ts";
import { isForgotten } from "./given-up.ts";
import type { DataOptions } from "./guard.ts";
import { listStoredVolumes, nameVolume, type StoredVolume } from "./volumes.ts";
import { listLocalWrites, listWrites } from "./writers.ts";

/** Returns the pinned volumes that a service has itself, or can take over from one that is destroyed or pruned. */
function listAtStake(view: ServiceView, name: string, { orphans = [], isPruning }: DataOptions): StoredVolume[] {
  if (!isGone(view, name)) return listStoredVolumes(view, name);
  const holders = new Set([...view.fleet.pins()].flatMap(([unit]) => parseReplicaUnit(unit)?.service ?? []));
  const isLeaving = (holder: string) => isGone(view, holder) || (isPruning === true && orphans.includes(holder));
  return [...holders].filter(isLeaving).flatMap((holder) => listStoredVolumes(view, holder));
}

const isGone = (view: ServiceView, name: string): boolean =>
  (view.listedService(name)?.phase ?? "destroying") === "destroying";

/** Returns the setting with which a service is not pinned to all of its volumes, unless it has had that before. */
function findCause(view: ServiceView, proposal: Proposal): string | undefined {
  const { name, runtime } = proposal;
  if (requirementsOf(proposal).isPinned === false) return "Pin=false";
  // `guardData` compares these with the present file of a service that exists.
  if (!isGone(view, name)) return undefined;
  if (runtime.isGlobal) return "Global=true";
  return runtime.fenceMs === undefined ? undefined : "AtMostOnce=";
}

/** Refuses a deploy after which a service would write to a pinned volume, but not stay with it. @throws ServiceError */
export function checkNewlyUnpinned(view: ServiceView, proposal: Proposal, options: DataOptions): void {
  const cause = proposal.isOneOff ? undefined : findCause(view, proposal);
  if (cause === undefined) return;
  const pinning = proposal.runtime.isGlobal ? [] : listLocalWrites(proposal);
  const confirmed = view.listedService(proposal.name)?.wanted.unpinned ?? [];
  const unpinned = listWrites(proposal).filter((path) => !pinning.includes(path) && !confirmed.includes(path));
  // The number of a global replica is part of the path of an unnamed volume, and says nothing about its machine.
  const isRenumbered = ({ unit, path }: StoredVolume) =>
    proposal.runtime.isGlobal &&
    parseReplicaUnit(unit)?.service === proposal.name &&
    unnamedVolumeTarget(path) !== undefined;
  const isUnpinned = (volume: StoredVolume) => unpinned.includes(volume.path) || isRenumbered(volume);
  const atStake = listAtStake(view, proposal.name, options).filter(isUnpinned);
  const lost = atStake.find((volume) => !isForgotten(volume, options));
  if (lost === undefined) return;
  const volume = nameVolume(lost);
  throw refusal(
    proposal,
    "",
    `with ${cause}, the volume ${volume} would have no backups, and the service would start empty on any machine but ${view.nameOf(lost.machineId)}. If you can recreate that data, or all machines share it, add --forget-data ${quoteShellWord(volume)}`,
  );
}
