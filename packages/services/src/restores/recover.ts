// Adapts the records of a lost cluster, which etcd's snapshot has brought back, to the new one.

import { rm } from "node:fs/promises";
import { readOptional } from "@keelson/host/optional";
import { pauseReceivers } from "@keelson/notifications";
import type { Parts } from "@keelson/service-records";
import { deriveIdentity, NO_CLUSTER_KEY, parseKeys } from "@keelson/service-records";
import { listOpen } from "@keelson/service-records/core";
import { ServiceError, type StoredLocation } from "@keelson/service-records/schemas";
import { assert } from "@keelson/types";
import type { CallRequest } from "../api/validation.ts";
import { openLog } from "../backups/core/log-ends.ts";
import { listServers } from "../backups/core/machines.ts";
import { listSavedProjects } from "../backups/core/points.ts";
import { MINUTE_MS } from "../backups/core/policy.ts";
import { listPinnedWithoutData, markLost, requireBackupUntil } from "../backups/core/recovery.ts";
import { adoptLocation, suspend } from "../backups/core/settings.ts";
import { listClients } from "../backups/core/start-order.ts";
import { decide, sealLocation } from "../backups/keys.ts";
import { readSituation } from "../backups/situation.ts";
import { keyWarnings } from "../core/key-warnings.ts";
import { planProjectRecovery } from "./core/recovery.ts";

/** Time for the operator to join the other servers under their old names. */
const WAIT_MS = 10 * MINUTE_MS;

/** Keeps a cluster that was started from a snapshot away from the backups of the cluster that the snapshot came from. */
async function suspendBackups(parts: Parts): Promise<void> {
  for (const { id } of listOpen(parts.view)) await decide(parts, (_, change) => change.put("operation", id, undefined));
  await decide(parts, ({ view }, change) => {
    const settings = view.single("backup");
    if (settings !== undefined) change.putSingle("backup", suspend(settings));
  });
}

/** Keeps a new cluster from running the jobs, ordering the certificates and calling the receivers of the one that its records came from. */
async function markAsCopy(parts: Parts): Promise<void> {
  await decide(parts, ({ view }, change) => {
    const settings = view.single("backup");
    if (settings !== undefined) change.putSingle("backup", { ...settings, isCopy: true });
  });
  await pauseReceivers(parts);
}

/**
 * Suspends the backups if the records may have gone back in time, because they come from a snapshot or from a member
 * that has lost its quorum. Such records do not list the later backups, so the next prune would delete them.
 */
export async function suspendIfOutdated(parts: Parts, quorumLossFile: string | undefined): Promise<void> {
  const { view, registry } = parts;
  const hasBackups =
    view.single("backup")?.location !== undefined ||
    view
      .all("volume")
      .values()
      .some(({ backups }) => backups.length > 0);
  // A restore skips a billion revisions, while a running cluster rewrites these settings every hour.
  const isRestored = registry.revision - view.unchanged("cluster", "backup").modRevision >= 1e9;
  const hasLostQuorum = quorumLossFile !== undefined && (await readOptional(quorumLossFile)) !== undefined;
  if (hasBackups && (isRestored || hasLostQuorum)) await suspendBackups(parts);
  if (hasLostQuorum) await rm(quorumLossFile, { force: true });
}

/** `fleetctl secret import-key`. If no online server has the key, this cluster was started from a snapshot. */
export async function importKey(parts: Parts, file: string): Promise<void> {
  const { view, keyring, hasEngine } = parts;
  const isRestored = hasEngine && keyWarnings(view).includes(NO_CLUSTER_KEY) && (await keyring.keys()).length === 0;
  if (isRestored && view.single("backup")?.location !== undefined) await suspendBackups(parts);
  if (isRestored) await markAsCopy(parts);
  await keyring.import(file);
}

/** Each step can be repeated. The keys come last, since the controller starts as soon as it has them. */
export async function recoverCluster(parts: Parts, request: CallRequest<"recoverCluster">): Promise<void> {
  const { view, registry, keyring, machineId, membership } = parts;
  await registry.sync();
  const [caKey] = membership()?.caKeys ?? [];
  const clusterId = caKey === undefined ? machineId : (await deriveIdentity(caKey)).recipient;
  if (view.single("backup")?.recovery?.clusterId !== clusterId) await adoptCluster(parts, request, clusterId);
  else
    await decide(parts, ({ nowMs }, change) => {
      // The operator has decided not to wait for the other machines after all.
      const settings = view.single("backup");
      if (settings !== undefined && request.waitMs === 0)
        change.putSingle("backup", { ...settings, recovery: { ...settings.recovery, clusterId, waitUntilMs: nowMs } });
    });
  await keyring.import(request.clusterKeys);
}

async function adoptCluster(parts: Parts, request: CallRequest<"recoverCluster">, clusterId: string): Promise<void> {
  const { view, machineId } = parts;
  const { clusterKeys, location, formerServerId } = request;
  const [old, [key]] = [view.single("backup"), await parseKeys(clusterKeys)];
  if (old === undefined || key === undefined) throw new ServiceError("this cluster was not started from a backup");
  if (listServers(view).some((id) => id !== machineId))
    throw new ServiceError("this cluster is running, and needs no recovery");
  // The operator may have edited the key file, for example because the credentials have changed.
  const id = formerServerId === undefined ? (old.location ?? "recovered") : `server-${formerServerId}`;
  const source = { ...(await sealLocation(parts, key, location)), id, machineId: formerServerId && machineId };
  await adoptRecords(parts, { ...request, source, clusterId });
}

/** `source` is the location from which the state was read. */
type Adoption = Omit<CallRequest<"recoverCluster">, "clusterKeys" | "location"> & {
  readonly source: StoredLocation;
  readonly clusterId: string;
};

/** Marks the volumes as lost, and plans their restores. This part of a recovery needs no key. */
export async function adoptRecords(parts: Parts, adoption: Adoption): Promise<void> {
  const { view, machineId } = parts;
  const { source, clusterId, formerServerId, waitMs, atMs, exactMs, logEnds = {} } = adoption;
  const old = view.single("backup");
  assert(old !== undefined, "the state has the settings of backups");
  const rescued = formerServerId === undefined ? undefined : { serverId: formerServerId, location: source.id };
  requireBackupUntil(view, atMs);
  await suspendBackups(parts);
  await markAsCopy(parts);
  for (const volume of view.all("volume").keys())
    await decide(parts, (_, change) => change.updateVolumes([volume], (record) => markLost(record, rescued)));
  for (const volume of view.all("volume").keys())
    await decide(parts, (_, change) =>
      change.updateVolumes([volume], (log) => ({ backups: openLog(view, log, logEnds[volume] ?? [], source.id) })),
    );
  for (const { id, backups, isRemoved } of view.all("volume").values())
    if (atMs !== undefined && !isRemoved && backups.every((backup) => backup.atMs > atMs))
      await decide(parts, (_, change) => change.updateVolumes([id], () => ({ isLeftOut: true })));
  for (const unit of listPinnedWithoutData(readSituation(parts)))
    await decide(parts, (_, change) => change.unpin(unit));
  for (const project of listSavedProjects(view))
    await decide(parts, (now, change) =>
      change.put("restore", project, planProjectRecovery(now, project, { atMs, exactMs })),
    );
  await decide(parts, ({ nowMs }, change) => {
    const isLost = (machine: string) => machine !== machineId && view.fleet.machine(machine) === undefined;
    for (const holder of view.all("holder").keys().filter(isLost)) change.put("holder", holder, undefined);
    const ingress = view.single("ingress");
    if (ingress?.machines.some(isLost)) change.putSingle("ingress", { ...ingress, machines: [] });
    const hasOldName = old.state.machineNames?.includes(view.nameOf(machineId)) === true;
    const waitUntilMs = nowMs + (waitMs ?? (hasOldName ? WAIT_MS : 0));
    const recovery = { clusterId, waitUntilMs, atMs, exactMs, waiting: listClients(view) };
    const locations = adoptLocation(old.locations, source);
    change.putSingle("backup", suspend({ ...old, locations, recovery, serverId: undefined, isCopy: true }));
  });
}
