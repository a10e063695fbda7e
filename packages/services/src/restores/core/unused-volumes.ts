// A backup from the middle of a rename, or from between a destroy and the next deploy, has a release without the service
// of its volume. A restore of the project would destroy the present service, and bring none back.
import type { ServiceView } from "@keelson/service-records/core";
import {
  type ProjectRestore,
  parseReplicaUnit,
  replicaUnit,
  type VolumeRecord,
} from "@keelson/service-records/schemas";
import { quoteShellWord } from "@keelson/types";
import { isLogVolume } from "../../backups/core/log-volumes.ts";
import { formatName, listUsers } from "../../backups/core/usage.ts";
import type { Proposal } from "../../core/proposal.ts";
import { listVolumes, overlap } from "../../data/core/volumes.ts";

type Saved = Pick<Proposal, "name" | "options">;

/** Says which volume a restore would leave without any service, and what to do instead. */
export function explainUnusedVolume(
  view: ServiceView,
  { kind, choices }: ProjectRestore,
  saved: readonly Saved[],
): string | undefined {
  if (kind === "undo") return undefined;
  for (const choice of choices) {
    const volume = view.get("volume", choice.volume);
    if (volume === undefined || isLogVolume(volume) || saved.some((one) => mounts(one, volume))) continue;
    const users = listUsers(view, volume).map((unit) => parseReplicaUnit(unit)?.service);
    const doomed = users.find((name) => name !== undefined && !saved.some((one) => one.name === name));
    if (doomed === undefined) continue;
    const name = formatName(volume);
    return `no service was running on ${name} at that restore point, so the restore would destroy ${doomed} without a replacement. Choose an earlier point, or restore only the volume with fleetctl backup restore ${quoteShellWord(name)} and deploy the earlier files`;
  }
  return undefined;
}

const mounts = ({ name, options }: Saved, volume: VolumeRecord): boolean =>
  listVolumes(options, replicaUnit(name, 1)).some(({ path }) => overlap(path, volume.path));
