import { ApiError, type ApiRequest } from "@keelson/fleet";
import type { Parts } from "@keelson/service-records";
import { formatKeys, retrying } from "@keelson/service-records";
import type { UnitName } from "@keelson/types";
import type { OpenVolumeHost, VolumeCluster, VolumeHost } from "@keelson/volumes";
import { readBackupKey, readLocation } from "../backups/keys.ts";
import { VolumeAgent, type VolumeAgentOptions } from "./volumes.ts";

/** Connects this machine's disks to the cluster. They are opened in the background, so that trouble with them does not delay the services. */
export function openVolumes(
  parts: Parts & Pick<VolumeAgentOptions, "saveLastState"> & Pick<VolumeCluster, "listImages">,
  replicas: VolumeAgentOptions["replicas"],
  openHost: OpenVolumeHost | undefined,
) {
  const { view, machineId, logger, keyring } = parts;
  const agent = new VolumeAgent({ ...parts, replicas });
  const cluster: VolumeCluster = {
    machineId,
    logger,
    findAssignment: agent.findAssignment,
    findMachine: (id) =>
      view.fleet.machine(id) && { name: view.nameOf(id), apiUrl: view.fleet.machine(id)?.record.apiUrl },
    listImages: parts.listImages,
    readBackupKey: () => readBackupKey(parts),
    readLocation: (id) => readLocation(parts, id),
    readClusterKeys: async () => formatKeys(await keyring.require()),
  };
  let host: VolumeHost | undefined;
  return {
    isPaused: (name: UnitName) => agent.isPaused(name),
    async serve(request: ApiRequest, path: string): Promise<void> {
      if (host === undefined) throw new ApiError(503, "this fleetd is not ready to copy volumes");
      await host.serve(request, path);
    },
    async run(signal: AbortSignal): Promise<void> {
      // It rejects only when fleetd stops.
      host = openHost && (await retrying(parts, "backups", () => openHost(cluster)).catch(() => undefined));
      if (host !== undefined) await agent.run(host, signal);
    },
  };
}
