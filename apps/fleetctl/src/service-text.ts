import type { ServiceEntity } from "@keelson/services/client";

/** Returns the phase of a service's last deploy, unless the operator has taken the service out of use since. */
export function describePhase({ phase, stopped, replicas, stopping, isInMaintenance, job }: ServiceEntity): string {
  if (stopped !== undefined && phase !== "destroying")
    return job === undefined && replicas.length + stopping.length > 0 ? "stopping" : "stopped";
  return isInMaintenance && phase === "deployed" ? "maintenance" : phase;
}
