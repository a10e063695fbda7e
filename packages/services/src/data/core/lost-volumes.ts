// Some volumes exist only as backups. A recovery leaves out those that no service has used, and those that are younger
// than its time. A rollback can return to one that has been deleted.
import type { ServiceView } from "@keelson/service-records/core";
import { replicaUnit, type VolumeRecord } from "@keelson/service-records/schemas";
import { quoteShellWord } from "@keelson/types";
import { type Proposal, refusal } from "../../core/proposal.ts";
import { listVolumes, nameVolume } from "./volumes.ts";

/** Returns the record of such a volume, unless a service has begun to use its path again. */
function findUnrestored(view: ServiceView, path: string, isRollback: boolean): VolumeRecord | undefined {
  const pins = [...view.fleet.pins()].filter(([, { created }]) => created.includes(path));
  const records = [...view.all("volume").values()].filter((one) => one.path === path);
  const isUnused = pins.every(([unit]) => unit.endsWith(".volume"));
  if (pins.length > 0)
    return isUnused ? records.find(({ isLost, backups }) => isLost && backups.length > 0) : undefined;
  const isDeleted = isRollback && records.every(({ isRemoved }) => isRemoved);
  return records.find(({ isLeftOut, backups }) => (isLeftOut === true || isDeleted) && backups.length > 0);
}

interface Options {
  readonly forgetData?: readonly string[] | undefined;
  readonly isRollback: boolean;
}

/** Refuses to start a service on an empty volume in place of one that only the backups have. @throws ServiceError */
export function checkLostVolumes(view: ServiceView, proposal: Proposal, options: Options): void {
  const { forgetData = [], isRollback } = options;
  const unit = replicaUnit(proposal.name, 1);
  for (const { path } of listVolumes(proposal.options, unit)) {
    const name = nameVolume({ unit, path });
    const volume = findUnrestored(view, path, isRollback);
    if (volume === undefined || forgetData.includes(name) || forgetData.includes(path)) continue;
    const word = quoteShellWord(name);
    const command = `fleetctl backup restore ${word}${volume.isLost || volume.isRemoved ? " --machine MACHINE" : ""}`;
    const reason = volume.isLeftOut || volume.isLost ? "has not been restored" : "has been deleted";
    throw refusal(
      proposal,
      "",
      `the volume ${name} ${reason}, so it would start empty. Run ${command} first. To start without its data, add --forget-data ${word}`,
    );
  }
}
