// Reads the saved releases that copies of services run on backups.
import type { ServicesContext } from "@keelson/fleet/internal";
import { readSavedService } from "@keelson/service-records";
import type { ServiceView } from "@keelson/service-records/core";
import { replicaOptions } from "@keelson/service-records/core";
import type { SavedService } from "@keelson/service-records/schemas";
import { parseReplicaUnit } from "@keelson/service-records/schemas";
import { forEachParallel } from "@keelson/types";
import { formatOptions } from "@keelson/unit";
import type { Assignment, Tasks, VolumeUser } from "@keelson/volumes/core";
import { describeReadiness } from "../backups/core/policy.ts";
import { listSavedMounts } from "../backups/core/saved-units.ts";
import { listOwnNames } from "../core/names.ts";
import type { Replicas } from "./replicas.ts";

const READS_MAX = 8;

interface Context extends Pick<ServicesContext, "registry"> {
  readonly view: ServiceView;
}

/** Returns saved services by their files. @throws ServiceError */
export async function readSavedServices(
  { registry, view }: Context,
  files: readonly string[],
): Promise<Map<string, SavedService>> {
  const saved = new Map<string, SavedService>();
  await forEachParallel(files, READS_MAX, async (file) => {
    saved.set(file, await readSavedService(registry.store, view, file));
  });
  return saved;
}

/** Returns the users of a task, with the saved units of its operation in place of the loaded ones. Their files stay until `stack` is disposed of. */
export async function installSavedUnits(
  { registry, view, replicas }: Context & { readonly replicas: Pick<Replicas, "installCopy"> },
  { id, operation }: Pick<Assignment, "id" | "operation">,
  { volumes, users }: Tasks["trial"],
  { stack, signal }: { readonly stack: DisposableStack; readonly signal: AbortSignal },
): Promise<VolumeUser[]> {
  const { savedUnits = [] } = view.get("operation", operation)?.plan ?? {};
  const result = users.filter((user) => !savedUnits.some(({ unit }) => unit === user.unit));
  for (const [i, { unit, file }] of savedUnits.entries()) {
    const service = await readSavedService(registry.store, view, file);
    const mounts = listSavedMounts(service, unit, volumes);
    if (mounts.length === 0) continue;
    const saved = { content: formatOptions(replicaOptions(service, 0)), filesName: `copy-${id}-${i}` };
    const ownNames = listOwnNames({ name: service.name, wanted: service }, parseReplicaUnit(unit)?.index ?? 1);
    const names = service.runtime.network === "bridge" ? ownNames : [];
    stack.use(await replicas.installCopy({ name: saved.filesName, content: saved.content }, names, signal));
    const { hasDependencies = Boolean(service.dependsOn?.length) } = users.find((user) => user.unit === unit) ?? {};
    result.push({
      unit,
      mounts,
      livePaths: [],
      hasDependencies,
      saved,
      ...describeReadiness(service.settings, service.runtime),
    });
  }
  return result;
}
