// Replicas that conflict each get their own copy of a named volume. The pins of those copies outlast the conflict, for
// example after a revert, and would then split what the service takes for one volume.
import { replicaUnit } from "@keelson/service-records/schemas";
import { globMatches } from "@keelson/unit";
import { refusal } from "../../core/proposal.ts";
import type { Sharer, Site } from "./sharing.ts";
import { isData, isManaged, nameVolume } from "./volumes.ts";

/** Refuses a replica that would begin to use another copy of a volume than the first one. @throws ServiceError */
export function checkOwnCopy({ view, pins }: Site, sharer: Sharer): void {
  const { unit, index, proposal, requirements, volumes } = sharer;
  const first = replicaUnit(proposal.name, 1);
  const own = pins.get(unit);
  const ofFirst = pins.get(first);
  if (own === undefined || ofFirst === undefined || own.machineId === ofFirst.machineId) return;
  const keepsAway = (conflicts: readonly string[] = []) => conflicts.some((glob) => globMatches(glob, first));
  if (keepsAway(requirements.conflicts)) return;
  // A service that is already split must stay deployable.
  const isAdded = index > (view.listedService(proposal.name)?.wanted.settings.replicas ?? 0);
  if (!isAdded && !keepsAway(view.fleet.unit(unit)?.requirements.conflicts)) return;
  const isInBoth = (path: string) => own.volumes.includes(path) && ofFirst.volumes.includes(path);
  const path = volumes.find((one) => isData(one) && isManaged(one) && isInBoth(one));
  if (path === undefined) return;
  const name = nameVolume({ unit, path });
  const copy = [...view.all("volume").values()].find((one) => one.path === path && one.machineId === own.machineId);
  throw refusal(
    proposal,
    "",
    `replica ${index} would use its own copy of ${name} on ${view.nameOf(own.machineId)}, and not the one on ${view.nameOf(ofFirst.machineId)}. Keep one replica for now. If you do not need that copy, delete it with fleetctl volume rm ${copy?.id ?? name}`,
  );
}
