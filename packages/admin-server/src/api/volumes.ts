import { join } from "node:path";
import { listOptional, mayHoldFiles } from "@keelson/host/optional";
import { isScratchPath, unnamedVolumeTarget } from "@keelson/unit";
import type { Handlers } from "./call.ts";

const VOLUME_DIRECTORY = "/var/lib/rkt/volumes";
/** Has the writable directories of each Compose project. */
const PROJECT_DIRECTORY = "/var/lib/rkt/projects";

/** The call that finds the data on a machine before it is removed. */
export const VOLUMES: Handlers<"volumes"> = {
  async volumes({ fleet: { registry }, machineId: own }, { machineId }) {
    const { view } = registry;
    // The machine itself has to answer without etcd, too.
    if (machineId !== own) await registry.sync();
    const found = new Map<string, string[]>();
    for (const [unit, pin] of view.pins()) {
      if (pin.machineId !== machineId) continue;
      for (const path of pin.volumes)
        found.getOrInsert(path, []).push(...(view.unit(unit) === undefined ? [] : [unit]));
    }
    // The replicas of a service that can run anywhere lose their unnamed volumes with every move.
    const replicas = Map.groupBy(view.units(), ({ requirements }) => requirements.service);
    const isScratch = (pod: string) => (replicas.get(pod.replace(/@\d+$/, ""))?.length ?? 0) > 1;
    if (machineId === own) for (const path of await listVolumes(isScratch)) found.getOrInsert(path, []);
    return Array.from(found, ([path, units]) => ({ path, units }));
  },
};

/** Returns the volumes on this machine's disk that contain files, whether or not a unit still uses them. */
async function listVolumes(isScratch: (pod: string) => boolean): Promise<string[]> {
  const listPaths = async (directory: string) =>
    (await listOptional(directory)).flatMap((name) =>
      name.startsWith(".") || name === "lost+found" ? [] : join(directory, name),
    );
  const paths = [...(await listPaths(VOLUME_DIRECTORY)), ...(await listPaths(PROJECT_DIRECTORY))];
  for (const pod of await listOptional(join(VOLUME_DIRECTORY, ".units")))
    if (!isScratch(pod))
      paths.push(
        ...(await listPaths(join(VOLUME_DIRECTORY, ".units", pod))).filter(
          (path) => !isScratchPath(unnamedVolumeTarget(path) ?? ""),
        ),
      );
  // fleetd cannot read a volume that belongs to the user of a container, so that counts as data.
  const hasFiles = await Promise.all(paths.map(mayHoldFiles));
  return paths.filter((_, i) => hasFiles[i]);
}
