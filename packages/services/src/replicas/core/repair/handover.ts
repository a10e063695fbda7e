// Make before break. When the engine replaces the replica of a silent machine, the old copy keeps serving as a stand-in.
import type { Write } from "@keelson/coordination";
import type { RegistryView, UnitRecord } from "@keelson/fleet";
import { explain, lastChangeOf } from "@keelson/fleet/internal";
import type { ServiceView } from "@keelson/service-records/core";
import { replicaInfo } from "@keelson/service-records/core";
import type { ServiceRecord } from "@keelson/service-records/schemas";
import type { MachineId, UnitName } from "@keelson/types";
import { isReady, mayHaveTraffic } from "../health/report.ts";

/** A replica of a global service gets no replacement. It is deleted if its machine has not returned within this time. */
const GLOBAL_WAIT_MS = 90_000;

/** `finish` stops the stand-ins. `return` cancels the replacement, and gives the replica back to a machine. */
export type Handover = { readonly do: "finish" } | { readonly do: "return"; readonly machineId: MachineId };

/** Returns the machines that report a ready stand-in for a replica. */
export const listReadyStandIns = (fleet: RegistryView, { name, displacedFrom = [] }: UnitRecord): MachineId[] =>
  displacedFrom.filter((id) => isReady(fleet.states(name).get(id)));

/** Reports whether a stand-in may be serving. A machine publishes the state of its proxy only together with the states of its units. */
export function mayHaveStandIn(fleet: RegistryView, unit: UnitRecord): boolean {
  const isSilent = (id: MachineId) => !fleet.serviceEntries("proxy").has(id);
  return unit.displacedFrom?.some((id) => isSilent(id) || mayHaveTraffic(fleet.states(unit.name).get(id))) === true;
}

/** Decides between a displaced replica's replacement and its stand-in: the first to be reported ready stays. Returns undefined while neither is. */
export function decideHandover(fleet: RegistryView, unit: UnitRecord, displacedMs: number): Handover | undefined {
  const { name, hash, target, desired, displacedFrom = [] } = unit;
  const states = fleet.states(name);
  const own = states.get(target ?? "");
  const isReplaced = isReady(own) && own?.observedRevision === lastChangeOf(unit);
  const isAbandoned = displacedMs >= GLOBAL_WAIT_MS && replicaInfo(unit.options)?.runtime.isGlobal === true;
  const hasNoCopy = (id: MachineId) => id === target || (fleet.serviceEntries("proxy").has(id) && !states.has(id));
  if (isReplaced || isAbandoned || desired !== "launched" || displacedFrom.every(hasNoCopy)) return { do: "finish" };
  const ready = listReadyStandIns(fleet, unit).filter(
    (id) => id !== target && states.get(id)?.hash === hash && !states.get(id)?.isCrashLooping,
  );
  const answers = ready.length === 0 ? [] : explain(fleet.cluster(), name);
  const home = answers?.find(({ machineId, refusal }) => ready.includes(machineId) && refusal === undefined);
  if (home !== undefined) return { do: "return", machineId: home.machineId };
  return displacedFrom.some((id) => blocksPort(fleet, unit, id)) ? { do: "finish" } : undefined;
}

/** Two stand-ins could otherwise wait for each other's replacements forever. */
function blocksPort(fleet: RegistryView, unit: UnitRecord, machineId: MachineId): boolean {
  const { ports = [] } = unit.requirements;
  return [...fleet.unitsFor(machineId)].some(
    (other) =>
      other !== unit && other.target === machineId && other.requirements.ports?.some((port) => ports.includes(port)),
  );
}

/** Returns the writes with which the engine places a replica again. If it still gets traffic and its service can surge, it remains as a stand-in. */
export function planEviction(view: ServiceView, { wanted }: ServiceRecord, name: UnitName): Write[] {
  const { target = "", displacedFrom } = view.fleet.unit(name) ?? {};
  const unschedule: Write = { type: "delete", key: view.keys.target(name) };
  if (wanted.noSurge !== undefined || !mayHaveTraffic(view.fleet.states(name).get(target))) return [unschedule];
  const value = [...new Set(displacedFrom).add(target)].join("/");
  return [unschedule, { type: "put", key: view.keys.displacedFrom(name), value }];
}
