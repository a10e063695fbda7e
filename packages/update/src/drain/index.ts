export type { Drainer, DrainRecord, DrainStore, Workload } from "../ports.ts";
export { Drain } from "./drain.ts";
export { drainFile } from "./drain-file.ts";
export { DrainingLock } from "./draining-lock.ts";
export { FLEET_DRAINS, fleetDrainer } from "./fleet.ts";
export { kubernetesDrainer } from "./kubernetes.ts";
export { DRAIN_SETTINGS, type DrainSettings } from "./settings.ts";
