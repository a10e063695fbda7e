// A credential cannot mount the directories of a privileged service. This file checks the other order.
import { ApiError } from "@keelson/fleet";
import type { Parts } from "@keelson/service-records";
import { type Definition, replicaUnit, type ServiceRecord } from "@keelson/service-records/schemas";
import { describeDefinition, readConfinement } from "./candidates.ts";
import { liesInDirectory } from "./core/directories.ts";
import { hasOwnPrivileges, listUsedPaths } from "./core/service.ts";
import { listLiveRevisions } from "./revisions.ts";

function runsImageOfCredential(parts: Parts, record: ServiceRecord): boolean {
  if (!record.history.some(({ isImageConfined }) => isImageConfined)) return false;
  const live = listLiveRevisions(parts, record);
  return record.history.some(({ revision, isImageConfined }) => isImageConfined && live.includes(revision));
}

/** Refuses to give a privileged service a directory that a credential's image uses. @throws ApiError */
export async function checkSharedDirectories(parts: Parts, definitions: readonly Definition[]): Promise<void> {
  const confined = parts.view.listedServices().filter((record) => runsImageOfCredential(parts, record));
  if (confined.length === 0) return;
  for (const definition of definitions) {
    const { name, options, runtime, places } = definition;
    const paths = listUsedPaths({ name: replicaUnit(name, 1), options });
    if (paths.length === 0) continue;
    const confinement = await readConfinement(parts, runtime.project);
    const present = confinement.privileged.filter(({ service }) => service === name).flatMap((usage) => usage.paths);
    const usages = confinement.usages.filter(
      ({ service, project }) =>
        service !== name && project === runtime.project && confined.some((record) => record.name === service),
    );
    for (const path of paths.filter((one) => !present.includes(one))) {
      const user = usages.find((usage) => usage.paths.some((directory) => liesInDirectory(path, directory)));
      if (user !== undefined && hasOwnPrivileges(describeDefinition(definition), confinement))
        throw new ApiError(
          409,
          `${places[""] ?? name}: a service with privileges must not share ${path} with ${user.service}, whose image the credential of its project has chosen. Use another volume, or first deploy ${user.service} with an image of your own`,
        );
    }
  }
}
