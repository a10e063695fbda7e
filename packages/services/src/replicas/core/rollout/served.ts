// Once new code has acknowledged writes, a revert to the good revision could lose them. `served` then takes its place.
import type { ServiceRecord, Spec } from "@keelson/service-records/schemas";
import { hasData, leavesVolume } from "../../../core/progress.ts";
import type { Observation } from "./model.ts";

/** Returns a record whose deploy pauses if it fails, and to whose wanted revision any later deploy reverts. */
export const keepServing = (record: ServiceRecord): ServiceRecord => ({
  ...record,
  mayRevert: false,
  served: record.wanted,
});

/** Returns the new record if the wanted revision has begun to keep data that the earlier one may not find. */
export function noteServed({ record, replicas }: Observation): ServiceRecord | undefined {
  const { phase, wanted, good, served = good } = record;
  if (served === undefined || served.revision === wanted.revision || wanted.runtime.isJob) return undefined;
  // The data of a volume that is given up may now be in a database service.
  const hasLeft = leavesVolume(served, wanted);
  if (!hasData(wanted) && !hasLeft) return undefined;
  const own = replicas.filter(({ revision }) => revision === wanted.revision);
  if (!own.some(({ condition }) => condition === "ready")) return undefined;
  // Nothing limits how long a paused deploy serves.
  const hasTakenOver = phase === "paused" && own.length === replicas.length;
  // Without a port or a check, a program is ready even if it exits a moment later.
  const hasAnswered = wanted.runtime.ports.length > 0 || wanted.hasHealthCheck === true;
  const hasMovedData = phase === "deploying" && hasAnswered && (hasLeft || gainsVolume(served, wanted));
  return hasTakenOver || hasMovedData ? keepServing(record) : undefined;
}

function gainsVolume(earlier: Spec, { writes = [] }: Spec): boolean {
  // Version 0.6.0 did not record the paths.
  if (earlier.writes === undefined && hasData(earlier)) return false;
  return writes.some((path) => earlier.writes?.includes(path) !== true);
}
