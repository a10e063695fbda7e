// A rollback can return a service to a volume that the user has given up. The project has kept its data elsewhere since
// then, perhaps in another service or outside the cluster, and the earlier code would miss all of that.
import type { ServiceView } from "@keelson/service-records/core";
import { replicaUnit, ServiceError } from "@keelson/service-records/schemas";
import type { Proposal } from "../../core/proposal.ts";
import type { DataOptions } from "./guard.ts";
import { listStoredVolumes, listVolumes, nameVolume, overlap } from "./volumes.ts";

/** Refuses to start a service on its earlier data if nothing uses that now. @throws ServiceError */
export function checkGivenUpVolumes(view: ServiceView, { name, options }: Proposal, { current }: DataOptions): void {
  const ofUnits = Array.from(view.fleet.units()).flatMap(({ requirements }) => requirements.volumes ?? []);
  // A stopped service has no units.
  const ofFiles = [...(current ?? [])].flatMap(([service, file]) => listVolumes(file.options, replicaUnit(service, 1)));
  const used = [...ofUnits, ...ofFiles.map(({ path }) => path)];
  const wanted = listVolumes(options, replicaUnit(name, 1)).map(({ path }) => path);
  const isGivenUp = (path: string) => wanted.includes(path) && !used.some((one) => overlap(one, path));
  const volume = listStoredVolumes(view, name).find(({ path }) => isGivenUp(path));
  if (volume !== undefined)
    throw new ServiceError(
      `${name} would return to the volume ${nameVolume(volume)}, which you have given up. It lacks everything that was written elsewhere since then. To go on with that old data, add --force`,
    );
}
