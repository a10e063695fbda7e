// Decides whether a machine has the memory for a spare. Its agent does that just before the start, because only the agent knows what is free now.
import { isShort } from "@keelson/machine-guard/core";
import type { ServiceView } from "@keelson/service-records/core";
import { instancesOf } from "../../../core/units.ts";

/** The memory of a running replica. */
export interface Footprint {
  readonly usedBytes: number;
  /** The most that it has used since its start. */
  readonly peakBytes: number;
}

/** A replica on this machine whose service is being deployed. */
export interface Tenant {
  readonly service: string;
  /** Undefined if it does not run, or cannot be measured. */
  readonly footprint: Footprint | undefined;
  /** What its service reserves, or what its old replicas have reported, whichever is more. 0 if neither is known. */
  readonly expectedBytes: number;
}

/** Returns the most memory that an old replica of a service has reported, or undefined. */
export function findReportedBytes(view: ServiceView, service: string): number | undefined {
  const reports = [...instancesOf(view, service)]
    .map(({ name, target }) => (target === undefined ? undefined : view.fleet.states(name).get(target)?.memoryBytes))
    .filter((bytes) => bytes !== undefined);
  return reports.length === 0 ? undefined : Math.max(...reports);
}

/**
 * Reports whether a spare may start. Each replica may grow to the size of the largest one of its service, and so may its successor. All of that
 * growth must fit into half of the available memory, since a new revision can need more than the old one.
 */
export function hasRoomForSpare(
  spare: Tenant,
  others: readonly Tenant[],
  machine: { readonly totalBytes: number; readonly availableBytes: number },
): boolean {
  let growthBytes = 0;
  for (const replicas of Map.groupBy([spare, ...others], ({ service }) => service).values()) {
    const sizes = replicas.map(({ footprint, expectedBytes }) => Math.max(expectedBytes, footprint?.peakBytes ?? 0));
    const largestBytes = Math.max(...sizes);
    for (const { footprint } of replicas) growthBytes += largestBytes - (footprint?.usedBytes ?? 0);
  }
  const afterwards = { ...machine, availableBytes: machine.availableBytes - growthBytes, freeSwapBytes: 0 };
  return growthBytes <= machine.availableBytes / 2 && !isShort(afterwards);
}
