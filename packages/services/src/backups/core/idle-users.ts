// A stopped service has no unit, and neither has a job between its runs. Both must be able to start where their volumes go.
import type { Job } from "@keelson/fleet";
import type { ServiceView } from "@keelson/service-records/core";
import { parseReplicaUnit, type Spec, type VolumeRecord } from "@keelson/service-records/schemas";
import type { UnitName } from "@keelson/types";
import { findService, listUsers } from "./usage.ts";

/** Returns what the scheduler would be asked to place if the idle users of some volumes started now. */
export function listIdleJobs(view: ServiceView, volumes: readonly VolumeRecord[]): Job[] {
  const users = new Set(volumes.flatMap((volume) => listUsers(view, volume)));
  const idle = [...users].filter((unit) => view.fleet.unit(unit) === undefined);
  return idle.flatMap((unit) => {
    const spec = findService(view, unit)?.wanted;
    return spec === undefined ? [] : describeJob(view, unit, spec);
  });
}

function describeJob(view: ServiceView, name: UnitName, spec: Spec): Job {
  const requirements = {
    machineId: parseReplicaUnit(name)?.index === 1 ? findOnlineMachine(view, spec) : undefined,
    machineMetadata: new Map(Object.entries(spec.machineMetadata)),
    ports: spec.published?.map(({ port }) => port),
    volumes: view.fleet.pin(name)?.volumes,
    machineOf: [],
    conflicts: [],
    replaces: [],
    global: false,
  };
  return { name, order: Number.MAX_SAFE_INTEGER, desired: "launched", requirements };
}

/** A job that asks for a lost machine cannot run anywhere, so it must not hold up the rescue of its volumes. */
function findOnlineMachine(view: ServiceView, { machineId }: Spec): string | undefined {
  if (machineId === undefined) return undefined;
  return view.machinesFor({ machineMetadata: {} }).find((id) => id.startsWith(machineId));
}
