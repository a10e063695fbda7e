// A recovery to an earlier time leaves out the volumes that are younger than that time. Their backups stay.
import type { ServiceView } from "@keelson/service-records/core";
import { replicaUnit, type VolumeRecord } from "@keelson/service-records/schemas";
import { quoteShellWord } from "@keelson/types";
import { type Proposal, refusal } from "../../core/proposal.ts";
import { listVolumes, nameVolume } from "./volumes.ts";

/** Returns the record of such a volume, unless a service has begun to use its path again. */
function findUnrestored(view: ServiceView, path: string): VolumeRecord | undefined {
  const isCreated = [...view.fleet.pins()].some(([, { created }]) => created.includes(path));
  const isLeftOut = (one: VolumeRecord) => one.path === path && one.isLeftOut === true && one.backups.length > 0;
  return isCreated ? undefined : view.all("volume").values().find(isLeftOut);
}

/** Refuses to start a service on an empty volume in place of one that only the backups have. @throws ServiceError */
export function checkLostVolumes(view: ServiceView, proposal: Proposal, forgetData: readonly string[] = []): void {
  const unit = replicaUnit(proposal.name, 1);
  for (const { path } of listVolumes(proposal.options, unit)) {
    const name = nameVolume({ unit, path });
    const volume = findUnrestored(view, path);
    if (volume === undefined || forgetData.includes(name) || forgetData.includes(path)) continue;
    const word = quoteShellWord(name);
    const command = `fleetctl backup restore ${word}${volume.isLost || volume.isRemoved ? " --machine MACHINE" : ""}`;
    throw refusal(
      proposal,
      "",
      `the volume ${name} has not been restored, so it would start empty. Run ${command} first. To start without its data, add --forget-data ${word}`,
    );
  }
}
