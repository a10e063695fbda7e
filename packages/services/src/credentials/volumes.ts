// The volume `eu_data` of the project `shop` and the volume `data` of `shop_eu` are the same directory. The project
// that uses it first keeps it, even if an admin deploys the other project.
import { ApiError } from "@keelson/fleet";
import type { Parts } from "@keelson/service-records";
import { type Definition, replicaUnit } from "@keelson/service-records/schemas";
import { isAmbiguous, listOwnVolumes } from "./core/directories.ts";
import { findOwner, listPinnedVolumes } from "./core/owners.ts";
import { listUsedPaths } from "./core/service.ts";
import { readUsages } from "./revisions.ts";

/** Returns the services that use a volume as their project's own, including destroyed services whose data remains. */
async function listUsers(parts: Parts, volume: string): Promise<{ service: string; project: string }[]> {
  const { view } = parts;
  const records = view.listedServices().filter(({ wanted }) => volume.startsWith(`${wanted.runtime.project}_`));
  const pinned = [...listPinnedVolumes(view)].flatMap(([service, paths]) => {
    const project = findOwner(view, service);
    return project === undefined ? [] : { service, project, paths };
  });
  const all = [...(await readUsages(parts, records)), ...pinned];
  return all.filter(({ project, paths }) => listOwnVolumes(project, paths).includes(volume));
}

/** Refuses a new volume whose directory is a volume of another project. @throws ApiError */
export async function checkVolumeNames(parts: Parts, definitions: readonly Definition[]): Promise<void> {
  for (const { name, options, runtime, places } of definitions) {
    const volumes = listOwnVolumes(runtime.project, listUsedPaths({ name: replicaUnit(name, 1), options }));
    for (const volume of new Set(volumes.filter(isAmbiguous))) {
      const users = await listUsers(parts, volume);
      const [first] = users;
      if (first !== undefined && !users.some(({ project }) => project === runtime.project))
        throw new ApiError(
          409,
          `${places[""] ?? name}: the volume ${volume} belongs to ${first.service} of the project ${first.project}. Choose another name for the volume`,
        );
    }
  }
}
