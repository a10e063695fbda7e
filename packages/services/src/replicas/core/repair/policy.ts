import type { UnitRecord } from "@keelson/fleet";
import { explain, isMovableReplica } from "@keelson/fleet/internal";
import type { ServiceView } from "@keelson/service-records/core";
import type { ServiceRecord } from "@keelson/service-records/schemas";
import { listVolumes } from "../../../data/core/volumes.ts";
import { isSettled } from "../rollout/model.ts";

/** Reports whether a replica writes to a volume, even one that does not pin it. */
export const hasData = ({ name, options, requirements }: UnitRecord): boolean =>
  requirements.volumes !== undefined || listVolumes(options, name).some(({ isWritable }) => isWritable);

/** Reports whether the replicas of a service are repaired. During a deploy, the rollout decides what a failure means. */
export const mayRepair = ({ phase, isReverted, wanted }: ServiceRecord): boolean =>
  !wanted.runtime.isJob && (isSettled(phase) || (phase === "failed" && isReverted));

/** Reports whether a replica has no data, and another machine would take it. This is expensive. */
export function canMove({ fleet }: ServiceView, unit: UnitRecord | undefined): boolean {
  // An engine of 0.4.0 would put it on the same machine again.
  if (unit === undefined || !fleet.supports("avoidedMachines")) return false;
  if (!isMovableReplica(unit.requirements) || hasData(unit)) return false;
  return explain(fleet.cluster(), unit.name)?.some(({ isHere, refusal }) => !isHere && refusal === undefined) === true;
}
