import { formatLabels, formatMetric, type Labels } from "@keelson/types/metrics";
import { reservedBy } from "./core/capacity.ts";
import type { StateRecord, UnitRecord } from "./registry/records.ts";
import type { RegistryView } from "./registry/view.ts";

/** Formats a gauge. Series without a value are left out. */
export function gauge(
  name: string,
  help: string,
  series: readonly (readonly [Labels, number | boolean | undefined])[],
): string {
  return formatMetric(
    name,
    "gauge",
    help,
    series.flatMap(([labels, value]) =>
      value === undefined ? [] : [["", formatLabels(labels), Number(value)] as const],
    ),
  );
}

/** Returns the state of all machines and units in the text format of Prometheus. */
export function clusterMetrics(view: RegistryView): string {
  const machines = view.machines().map(({ record }) => ({ ...record, reserved: reservedBy(view.unitsFor(record.id)) }));
  const ofMachines = (
    name: string,
    help: string,
    valueOf: (machine: (typeof machines)[number]) => number | boolean | undefined,
  ) =>
    gauge(
      `fleet_machine_${name}`,
      help,
      machines.map((one) => [{ machine: view.nameOf(one.id), machine_id: one.id }, valueOf(one)]),
    );
  const units = view.units().filter(({ desired, requirements }) => desired !== "inactive" && !requirements.isRun);
  const ofUnits = (name: string, help: string, valueOf: (unit: UnitRecord) => number | boolean) =>
    gauge(
      `fleet_unit_${name}`,
      help,
      units.map((unit) => [{ unit: unit.name, service: unit.requirements.service ?? "" }, valueOf(unit)]),
    );
  const count =
    (test: (state: StateRecord) => boolean) =>
    ({ name }: UnitRecord) =>
      [...view.states(name).values()].filter(test).length;
  return [
    ofMachines("up", "1 for each machine that is in the cluster.", () => true),
    ofMachines(
      "cordoned",
      "Whether a machine is cordoned or drained.",
      ({ id }) => Object.keys(view.cordonsOf(id)).length > 0,
    ),
    ofMachines("memory_capacity_bytes", "Memory that units can reserve.", ({ capacity }) => capacity?.memoryBytes),
    ofMachines("memory_reserved_bytes", "Memory that units have reserved.", ({ reserved }) => reserved.memoryBytes),
    ofMachines(
      "cpu_capacity_cores",
      "CPUs that units can reserve.",
      ({ capacity }) => capacity && capacity.cpuMillis / 1_000,
    ),
    ofMachines("cpu_reserved_cores", "CPUs that units have reserved.", ({ reserved }) => reserved.cpuMillis / 1_000),
    ofUnits(
      "active",
      "Machines on which a unit is active.",
      count(({ activeState }) => activeState === "active"),
    ),
    ofUnits(
      "failed",
      "Machines on which it has failed, is refused or is unhealthy.",
      count(
        ({ activeState, subState, problem, health, lastExit }) =>
          activeState === "failed" ||
          subState.startsWith("auto-restart") ||
          health === "unhealthy" ||
          (problem ?? lastExit) !== undefined,
      ),
    ),
    ofUnits("waiting", "Whether it waits for a machine.", ({ why }) => why !== undefined),
  ].join("");
}
