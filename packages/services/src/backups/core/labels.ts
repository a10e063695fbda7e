// Services may ask for labels that were lost with their machines. In a recovery, a new server stands in for those.

import { SERVICES_METADATA } from "@keelson/fleet/internal";
import type { ServiceView } from "@keelson/service-records/core";
import { replicaUnit } from "@keelson/service-records/schemas";
import type { MachineId, UnitName } from "@keelson/types";
import { nameInheritedLabel } from "@keelson/unit";
import { instancesOf } from "../../core/units.ts";
import { findHeir, listServers } from "./machines.ts";
import type { Situation, Transaction } from "./transaction.ts";
import { listUsers } from "./usage.ts";

type Labels = Readonly<Record<string, string[]>>;

interface Demand {
  readonly labels: Labels;
  readonly units: readonly UnitName[];
}

interface Label {
  readonly machineId: MachineId;
  readonly key: string;
}

function listDemands(view: ServiceView): Demand[] {
  const ofServices = view.listedServices().map(({ name, wanted }) => ({
    labels: wanted.machineMetadata,
    units: [replicaUnit(name, 1), ...Array.from(instancesOf(view, name), (unit) => unit.name)],
  }));
  const plain = [...view.fleet.eachUnit()].filter(
    ({ requirements }) => requirements.service === undefined && !requirements.global,
  );
  const ofUnits = plain.map(({ name, requirements }) => ({
    labels: Object.fromEntries(Array.from(requirements.machineMetadata, ([key, values]) => [key, [...values]])),
    units: [name],
  }));
  return [...ofServices, ...ofUnits].filter(({ labels }) =>
    Object.keys(labels).some((key) => key !== SERVICES_METADATA),
  );
}

/**
 * Returns the labels that servers are to get now. A server with the name of an old machine gets those that the services
 * with data there need. What is still missing when the wait for other machines has ended goes to the first server.
 * Workers get none, since a label may be meant to keep data away from them.
 */
export function listMissingLabels({ view, nowMs }: Situation): Label[] {
  const { isCopy, recovery } = view.single("backup") ?? {};
  if (!isCopy || recovery === undefined) return [];
  const servers = listServers(view).sort();
  const lost = [...view.all("volume").values()].filter(({ isLost }) => isLost);
  const missing: Label[] = [];
  for (const { labels, units } of listDemands(view)) {
    const fitting = view.machinesFor({ machineMetadata: labels });
    const own = lost.filter((volume) => listUsers(view, volume).some((unit) => units.includes(unit)));
    const targets = own.map((volume) => findHeir(view, volume)).filter((id) => id !== undefined);
    if (targets.length === 0 && fitting.length === 0 && nowMs >= recovery.waitUntilMs)
      targets.push(...servers.slice(0, 1));
    for (const machineId of new Set(targets.filter((id) => servers.includes(id) && !fitting.includes(id))))
      missing.push(...listUnmet(view, machineId, labels));
  }
  return missing;
}

function listUnmet(view: ServiceView, machineId: MachineId, labels: Labels): Label[] {
  const unmet: Label[] = [];
  for (const [key, [value, ...others]] of Object.entries(labels)) {
    if (value === undefined || key === SERVICES_METADATA) continue;
    const isMet = view.machinesFor({ machineMetadata: { [key]: [value, ...others] } }).includes(machineId);
    if (!isMet) unmet.push({ machineId, key: nameInheritedLabel(key, value) });
  }
  return unmet;
}

export function inheritLabels(situation: Situation, change: Transaction): void {
  for (const { machineId, key } of listMissingLabels(situation).slice(0, 20)) change.putLabel(machineId, key, "true");
}
