import { uptime } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import type { AdminServer } from "@keelson/admin-server";
import { listHostProbes } from "@keelson/admin-server/conditions";
import type { EtcdClient } from "@keelson/etcd-client";
import type { Fleetd, OpenedManager } from "@keelson/fleet";
import { type ConditionSources, type Probe, STORE_FULL } from "@keelson/fleet/internal";

const BOOT_SECONDS = 180;
const ANSWER_MS = 2_000;
/** Time for the write of a report. */
const PUBLISH_MS = 200;

/** Returns the checks of this machine. A fleetd that does not use the system's systemd is a guest on its host, and does not judge it. */
export function gatherSources(
  machineId: string,
  readService: OpenedManager["readService"],
  etcd: EtcdClient,
  admin: AdminServer | undefined,
): ConditionSources {
  const { probes = [createAlarmProbe(etcd)], listMembers } = admin?.createConditionSources() ?? {};
  const ofHost = readService === undefined ? [] : listHostProbes(machineId, readService, admin !== undefined);
  return { probes: [...ofHost, ...probes], listMembers, isBooting: () => uptime() < BOOT_SECONDS };
}

function createAlarmProbe({ cluster }: EtcdClient): Probe {
  return {
    name: "etcd's alarms",
    everyMs: 20_000,
    async look() {
      // The agent reports an etcd that does not answer.
      const status = await cluster.status(cluster.endpoints[0] ?? "", { timeoutMs: ANSWER_MS }).catch(() => undefined);
      const isFull = status?.errors.some((alarm) => alarm.includes("NOSPACE"));
      return isFull ? [{ type: "EtcdFull", severity: "problem", message: STORE_FULL }] : [];
    },
  };
}

/** If fleetd is stopping because the whole machine is, tells the cluster not to report the machine as lost. Never rejects. */
export async function announceShutdown(fleetd: Fleetd, readService: OpenedManager["readService"]): Promise<void> {
  const asking = readService?.("shutdown.target", { Unit: ["Job"], Service: [] }).catch(() => undefined);
  const job = (await Promise.race([asking, sleep(ANSWER_MS, undefined, { ref: false })]))?.["Job"];
  // The property holds the id and the path of the unit's job. The id is 0 if there is none.
  if (!Array.isArray(job) || job[0] === 0) return;
  fleetd.conditions.announceShutdown();
  await sleep(PUBLISH_MS);
}
