import type { Condition, Write } from "@keelson/coordination";
import { formatPin } from "@keelson/fleet/internal";
import type { ServiceView } from "@keelson/service-records/core";
import { replicaInfo } from "@keelson/service-records/core";
import { LIST_MAX, parseReplicaUnit, type ServiceRecord, SURGE } from "@keelson/service-records/schemas";
import type { UnitName } from "@keelson/types";
import { unnamedVolumeTarget } from "@keelson/unit";
import { instancesOf } from "../../core/units.ts";

export type Pin = Parameters<typeof formatPin>[0];

/** A write of a pin, and the condition that nobody else has changed the pin. */
export interface PinChange {
  readonly unit: UnitName;
  readonly pin: Pin;
  readonly condition: Condition;
  readonly write: Write;
}

/** Returns the change that replaces a unit's pin. A pin without volumes is deleted. */
export function changePin({ fleet, keys }: ServiceView, unit: UnitName, pin: Pin): PinChange {
  const key = keys.pin(unit);
  const [volumes, created] = [[...new Set(pin.volumes)].sort(), [...new Set(pin.created)].sort()];
  return {
    unit,
    pin,
    condition: { key, modRevision: fleet.pinRevisions().get(unit) ?? 0 },
    write:
      volumes.length === 0
        ? { type: "delete", key }
        : { type: "put", key, value: formatPin({ ...pin, volumes, created }) },
  };
}

/** Returns all pins as they are after some changes. */
export function applyPins(view: ServiceView, changes: readonly PinChange[]): Map<UnitName, Pin> {
  const pins = new Map(view.fleet.pins());
  for (const { unit, pin } of changes) {
    if (pin.volumes.length === 0) pins.delete(unit);
    else pins.set(unit, pin);
  }
  return pins;
}

/**
 * Returns the next pin that needs the unnamed volumes which a replica's machine has reported. They count as data if the service has one replica, or
 * if the replica is pinned anyway. The unit file stays as it is, so this also protects the running replicas of earlier releases.
 */
export function pinUnnamedVolumes(view: ServiceView, { name, wanted }: ServiceRecord): PinChange | undefined {
  if (wanted.runtime.isJob) return undefined;
  for (const { name: unit, target: machineId = "", hash, options, requirements } of instancesOf(view, name)) {
    const state = view.fleet.states(unit).get(machineId);
    if (state?.unnamedVolumes === undefined || state.hash !== hash || requirements.isPinned === false) continue;
    // An earlier revision still reports a volume that the user has just given up.
    if (replicaInfo(options)?.revision !== wanted.revision) continue;
    const index = parseReplicaUnit(unit)?.index;
    const isPinned = requirements.volumes !== undefined;
    if (index === SURGE || !(isPinned || (index === 1 && wanted.settings.replicas === 1))) continue;
    const stored = view.fleet.pin(unit);
    // The replica is not where its data is, and the engine is about to bring it back.
    if (isPinned && stored?.machineId !== machineId) continue;
    const { volumes = [], created = [] } = stored?.machineId === machineId ? stored : {};
    const added = state.unnamedVolumes.filter(
      (path) => unnamedVolumeTarget(path) !== undefined && !volumes.includes(path),
    );
    if (added.length > 0 && volumes.length + added.length <= LIST_MAX)
      return changePin(view, unit, { machineId, volumes: [...volumes, ...added], created: [...created, ...added] });
  }
  return undefined;
}

/** Reports whether a unit's pin is the only record of where one of its named volumes is. */
export function isOnlyPin(
  pins: Iterable<readonly [UnitName, { readonly volumes: readonly string[] }]>,
  unit: UnitName,
): boolean {
  const all = new Map(pins);
  const elsewhere = new Set([...all].flatMap(([other, { volumes }]) => (other === unit ? [] : volumes)));
  return (
    all.get(unit)?.volumes.some((path) => unnamedVolumeTarget(path) === undefined && !elsewhere.has(path)) ?? false
  );
}
