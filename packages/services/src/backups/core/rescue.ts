// Tells the operator how to bring back a service whose machine has died, and what that would cost.

import { formatAge } from "@keelson/cli/quantities";
import type { ServiceView } from "@keelson/service-records/core";
import type { Backup, VolumeRecord } from "@keelson/service-records/schemas";
import { parseReplicaUnit, ServiceError } from "@keelson/service-records/schemas";
import { quoteShellWord } from "@keelson/types";
import { isLogVolume } from "./log-volumes.ts";
import { chooseTarget, isGone, isOnline } from "./machines.ts";
import { measureSelections, selectNewest } from "./recoverable.ts";
import { formatInstant } from "./sources.ts";
import type { Situation } from "./transaction.ts";
import { findGroup, findService, formatName, formatUnit, type Group, listUsers } from "./usage.ts";

function nameTarget(view: ServiceView, group: Group): string {
  try {
    return view.nameOf(chooseTarget(view, group, undefined));
  } catch (error) {
    if (!(error instanceof ServiceError)) throw error;
    return "MACHINE";
  }
}

/** The name of a service stands for all of its volumes, including its log. */
export function nameSubject(view: ServiceView, volume: VolumeRecord): string {
  const unit = listUsers(view, volume).find((one) => findService(view, one)?.wanted.runtime.isJob !== true);
  if (unit === undefined) return formatName(volume);
  const isSingle = findService(view, unit)?.wanted.settings.replicas === 1;
  return (isSingle ? parseReplicaUnit(unit)?.service : undefined) ?? formatUnit(unit);
}

/** Returns the advice for a volume whose last move has left a copy that is newer than its backups. */
function describeMovedCopy(situation: Situation, volume: VolumeRecord, savedMs: number): string | undefined {
  const { view, nowMs } = situation;
  const copy = volume.oldCopies.at(-1);
  if (copy?.isMoved !== true || copy.atMs <= savedMs || !isOnline(view, copy.machineId)) return undefined;
  const isRemoved = isGone(situation, volume.machineId);
  const lead = isRemoved
    ? "To continue"
    : `If ${volume.machineName} is lost, make sure that it is switched off. To continue`;
  const command = `fleetctl volume undo ${quoteShellWord(nameSubject(view, volume))}${isRemoved ? "" : " --force"}`;
  const time = `${formatInstant(copy.atMs)} (${formatAge(nowMs - copy.atMs)} ago)`;
  return `${lead} with the copy that its move has left on ${view.nameOf(copy.machineId)}, run: ${command}. Then ${formatName(volume)} would lose what was written after ${time}`;
}

/** Returns the advice for a volume whose machine is offline or has been removed. */
export function describeRescue(situation: Situation, volume: VolumeRecord): string {
  const { view, nowMs } = situation;
  const { machineId, machineName, path } = volume;
  const group = findGroup(view, machineId, [path]);
  const isAvailable = ({ serverId, location }: Backup) => location !== undefined || isOnline(view, serverId);
  const data = group.volumes.filter((one) => !isLogVolume(one));
  const times = new Map(data.map((one) => [one, measureSelections(selectNewest(view, one, isAvailable), one)]));
  const lacking = data.filter((one) => times.get(one) === undefined).map(formatName);
  // A volume that its service has given up, or a cache, has no recent backup and needs none.
  const backedUp = data.filter((one) => one.scheduledMs !== undefined && listUsers(view, one).length > 0);
  const savedMs = Math.min(...(backedUp.length > 0 ? backedUp : data).map((one) => times.get(one) ?? 0));
  const moved = describeMovedCopy(situation, volume, savedMs);
  if (moved !== undefined) return moved;
  if (lacking.length === data.length)
    return `${lacking.join(", ")} has no backup outside of ${machineName}, so only that machine can bring it back`;
  const losses = Array.from(times, ([one, atMs]) =>
    atMs === undefined
      ? `${formatName(one)} would start empty`
      : `${formatName(one)} would lose what was written after ${formatInstant(atMs)} (${formatAge(nowMs - atMs)} ago)`,
  );
  const isRemoved = isGone(situation, machineId);
  const words = [
    "fleetctl backup restore",
    quoteShellWord(nameSubject(view, volume)),
    "--machine",
    nameTarget(view, group),
  ];
  if (!isRemoved) words.push("--force");
  if (lacking.length > 0) words.push("--forget-data", quoteShellWord(lacking.join(",")));
  const lead = isRemoved ? "To continue" : `If ${machineName} is lost, make sure that it is switched off. To continue`;
  return `${lead} on another machine, run: ${words.join(" ")}. Then ${losses.join(", and ")}`;
}
