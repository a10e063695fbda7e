// Chooses the keys of etcd that a machine needs in order to boot without a quorum.
import type { Keys, UnitRecord } from "@keelson/fleet";
import { formatMachine, formatPin, formatState, PROXY_STATE, unitFileWrites } from "@keelson/fleet/internal";
import type { ServiceView } from "@keelson/service-records/core";
import { grantName, listOpen, replicaInfo } from "@keelson/service-records/core";
import { type MachineId, memoize } from "@keelson/types";
import { listPauses } from "../../backups/core/queue.ts";
import { readVolumes, touches } from "../../backups/core/usage.ts";
import { isReady } from "../../replicas/core/health/report.ts";
import { listNeededContents } from "../../secrets/core/grants.ts";

/** The operations after which the data on a machine may no longer be the data that counts. */
const REPLACING: readonly string[] = ["move", "restore", "import", "undo", "remove"];
const RECORDS = ["service", "cluster", "holder", "secret", "content", "certificate", "proxy"] as const;

/** Returns the replicas that a machine may start without asking etcd. */
export function listResumable(view: ServiceView, machineId: MachineId): UnitRecord[] {
  const replaced = listOpen(view)
    .flatMap(({ kind, volumes }) => (REPLACING.includes(kind) ? readVolumes(view, volumes) : []))
    .flatMap((volume) => (volume.machineId === machineId ? volume.path : []));
  const unsafe = [...replaced, ...listPauses(view, machineId).paths];
  const standIns = [...view.fleet.eachUnit()].filter(({ displacedFrom }) => displacedFrom?.includes(machineId));
  return [...new Set([...view.fleet.unitsFor(machineId), ...standIns])].filter(({ name, options, desired }) => {
    const runtime = replicaInfo(options)?.runtime;
    if (runtime === undefined || runtime.isJob || runtime.fenceMs !== undefined) return false;
    return desired === "launched" && !touches(name, options, unsafe);
  });
}

/** Returns the records from which a machine's replicas and its proxy's table follow, and the keys of the encrypted contents that they need. */
export function selectLastState(
  view: ServiceView,
  machineId: MachineId,
  previous: ReadonlyMap<string, string>,
): { values: Map<string, string>; blobs: string[] } {
  const { fleet, keys } = view;
  const own = listResumable(view, machineId);
  const contents = listNeededContents(view, machineId, own);
  const others = fleet
    .units()
    .filter(
      ({ target, requirements }) => target !== machineId && requirements.service !== undefined && !requirements.isRun,
    );
  const values = new Map(
    [...others, ...own.map((unit) => ({ ...unit, target: machineId }))].flatMap((unit) => [
      ...formatUnit(view, unit, machineId),
    ]),
  );
  const grants = contents.flatMap((id) => fleet.serviceEntries("grant").get(grantName(machineId, id)) ?? []);
  for (const { key, value } of [...grants, ...RECORDS.flatMap((kind) => [...fleet.serviceEntries(kind).values()])])
    values.set(key, value);
  // A job needs no route, and its record changes with each run.
  for (const [name, { wanted }] of view.all("service"))
    if (wanted.runtime.isJob) values.delete(view.key("service", name));
  for (const { record } of fleet.machines()) values.set(keys.machine(record.id), formatMachine(record));
  // If machines lose their power one after another, the last one must still find the others after the next boot.
  for (const { name, target = "" } of others)
    for (const key of [keys.machine(target), keys.state(PROXY_STATE, target), keys.state(name, target)]) {
      const value = view.get("proxy", target) === undefined ? previous.get(key) : undefined;
      if (value !== undefined) values.getOrInsert(key, value);
    }
  // They keep a replica from starting on an empty volume.
  for (const [unit, pin] of fleet.pins()) values.set(keys.pin(unit), formatPin(pin));
  return { values, blobs: contents.map((id) => view.dataKey(`files/${id}`)) };
}

const listFileWrites = memoize(({ name, options }: UnitRecord, keys: Keys) => unitFileWrites(keys, name, options));

function* formatUnit({ fleet, keys }: ServiceView, unit: UnitRecord, self: MachineId): Iterable<[string, string]> {
  const { name, desired, target } = unit;
  if (target === undefined) return;
  for (const write of listFileWrites(unit, keys)) if (write.type === "put") yield [write.key, write.value];
  yield [keys.targetState(name), desired];
  yield [keys.target(name), target];
  const state = fleet.states(name).get(target);
  if (target !== self && state !== undefined && isReady(state)) yield [keys.state(name, target), formatState(state)];
}
