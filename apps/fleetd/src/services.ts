import { resolve } from "node:path";
import type { AdminServer } from "@keelson/admin-server";
import { type OpenServices, Trigger } from "@keelson/fleet/internal";
import type { OpenVolumeHost } from "@keelson/volumes";
import { filesToOthers } from "./api-tls.ts";
import type { Config } from "./config.ts";

/** Returns the socket of the proxy that runs in the process of an embedded unit manager. */
export const proxySocketOf = (managerSocket: string): string => `${managerSocket.replace(/\.sock$/, "")}.p.sock`;

/** Returns what loads the services once the cluster has one. Undefined under a user's systemd, which cannot run the proxy. */
export function servicesOf(
  { manager, stateDirectory, etcd, apiTls }: Config,
  admin: AdminServer | undefined,
): OpenServices | undefined {
  if (manager.kind === "systemd" && manager.busAddress !== undefined) return undefined;
  const proxySocket = manager.kind === "embedded" ? proxySocketOf(manager.socketPath) : undefined;
  const openVolumeHost: OpenVolumeHost = async (cluster) =>
    await (await import("@keelson/volumes")).openVolumeHost(cluster, {
      stateDirectory: resolve(stateDirectory),
      runtimeDirectory: "/run/fleet/volumes",
      workerCommand: [process.execPath, ...process.argv.slice(1, 2), "volume-worker"],
      tls: admin && { identityFile: admin.files.certFile, caFile: admin.files.caFile },
      locateEtcd: () => ({
        endpoints: admin?.etcd.cluster.endpoints ?? etcd.servers,
        tls: admin?.files ?? etcd.tls,
        credentials: etcd.credentials,
      }),
    });
  const membershipChanges = new Trigger();
  admin?.onChange(() => membershipChanges.raise());
  return async (context) => {
    const { openServices } = await import("@keelson/services");
    return await openServices(context, {
      stateDirectory,
      proxySocket,
      tls: admin?.files ?? filesToOthers(apiTls),
      membership: () => admin?.membership,
      membershipChanges,
      quorumLossFile: admin?.quorumLossFile,
      ...(manager.kind === "systemd" ? { openVolumeHost } : {}),
    });
  };
}
