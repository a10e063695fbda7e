// A recovery is planned as if all volumes returned to their backups. But the operator may keep a volume that has
// survived, and that one has run with the present code and secrets.

import type { ServiceView } from "@keelson/service-records/core";
import type { ProjectRestore, VolumeRecord } from "@keelson/service-records/schemas";
import { mayLagBehind } from "../../backups/core/points.ts";
import { readVolumes } from "../../backups/core/usage.ts";
import { findKeeper, listPresentUsers } from "./data-secrets.ts";

/** Returns what is left to deploy once each volume of a recovery has been replaced or kept. */
export function adaptToKeptVolumes(view: ServiceView, restore: ProjectRestore): ProjectRestore {
  const { project, choices, createdMs } = restore;
  const release = view.get("saved", restore.release ?? "");
  const ids = choices.map(({ volume }) => volume);
  const isReplaced = ({ replaced }: VolumeRecord) => (replaced?.atMs ?? 0) >= createdMs;
  const replaced = readVolumes(view, ids).filter(isReplaced);
  const kept = readVolumes(view, ids).filter((volume) => !isReplaced(volume));
  if (restore.cause !== "recovery" || release === undefined || kept.length === 0) return restore;

  const isInKeptData = (secret: string) => {
    const keeper = findKeeper(view, release, choices, secret);
    return kept.some(({ id }) => id === keeper?.volume);
  };
  const secrets = Object.fromEntries(Object.entries(restore.secrets ?? {}).filter(([name]) => !isInKeptData(name)));
  const keepsRelease = kept.some((one) => replaced.every((other) => mayLagBehind(view, other, one)));
  if (!keepsRelease) return { ...restore, secrets };
  const services = listPresentUsers(view, project, secrets);
  return { ...restore, secrets, services, keptServices: services };
}
