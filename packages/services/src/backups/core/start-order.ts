// A recovery starts databases before their clients. Those would otherwise crash, or give up, before the data is back.

import type { ServiceView } from "@keelson/service-records/core";
import type { VolumeRecord } from "@keelson/service-records/schemas";
import { parseReplicaUnit } from "@keelson/service-records/schemas";
import type { UnitName } from "@keelson/types";
import { listPrerequisites } from "../../core/dependencies.ts";
import { isOlder, MINUTE_MS } from "./policy.ts";
import { listHolding } from "./queue.ts";
import { checkReady } from "./readiness.ts";
import { isAwaited, planRecovery } from "./recovery.ts";
import type { Situation, Transaction } from "./transaction.ts";
import { listUsers } from "./usage.ts";

/** Time for a database to become ready on its restored data. After it, the clients may as well try. */
const START_MS = 10 * MINUTE_MS;

/** A volume, and those of its users that some service needs. That service may use the volume too. */
interface Need {
  readonly volume: VolumeRecord;
  readonly units: readonly UnitName[];
}

/** Returns the volumes of the services that a service needs. */
function listNeeds(view: ServiceView, service: string): Need[] {
  const needed = listPrerequisites(view, service);
  if (needed.length === 0) return [];
  const isNeeded = (unit: UnitName) => needed.some((name) => name === parseReplicaUnit(unit)?.service);
  const all = [...view.all("volume").values()].map((volume) => ({
    volume,
    units: listUsers(view, volume).filter(isNeeded),
  }));
  return all.filter(({ units }) => units.length > 0);
}

/** Returns the services that have to wait when a recovery begins. */
export function listClients(view: ServiceView): string[] {
  const servers = view.listedServices().filter(({ wanted }) => !wanted.runtime.isJob);
  return servers.map(({ name }) => name).filter((name) => listNeeds(view, name).some(({ volume }) => volume.isLost));
}

/** Reports whether the service of a volume is going to be ready without the operator's help, and is not yet. */
function isOnItsWay(situation: Situation, { volume, units }: Need): boolean {
  const { view } = situation;
  if (listHolding(view).some(({ cause, volumes }) => cause === "recovery" && volumes.includes(volume.id))) return true;
  if (isAwaited(view, volume)) {
    const planned = volume.failures.recovery === undefined ? planRecovery(situation, volume) : undefined;
    return planned !== undefined && ("id" in planned || planned.needs !== "operator");
  }
  if (isOlder(situation, volume.replaced?.atMs, START_MS)) return false;
  return units.some((unit) => checkReady(view, unit, volume.machineId) !== undefined);
}

/** Lets the services run whose databases are back. A deploy has its own order. */
export function releaseClients(situation: Situation, change: Transaction): void {
  const { view } = situation;
  const settings = view.single("backup");
  const waiting = settings?.recovery?.waiting ?? [];
  const mustWait = (name: string) =>
    view.get("service", name)?.phase !== "deploying" && listNeeds(view, name).some((one) => isOnItsWay(situation, one));
  const left = waiting.filter(mustWait);
  if (settings?.recovery !== undefined && left.length < waiting.length)
    change.putSingle("backup", { ...settings, recovery: { ...settings.recovery, waiting: left } });
}
