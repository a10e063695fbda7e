// For `@keelson/services` and fleetd. These names may change with the code that uses them.
export type { UnitHooks } from "./agent/hooks.ts";
export { Leases } from "./agent/leases.ts";
export { containerHealth, hasCheckTimedOut } from "./agent/state.ts";
export { shownMetadata } from "./api/entities.ts";
export { requireJson } from "./api/http.ts";
export type { CheckedCall } from "./api/project-access.ts";
export { gauge } from "./cluster-metrics.ts";
export type { ConditionSources } from "./conditions/monitor.ts";
export type { Probe } from "./conditions/probe.ts";
export type { Member } from "./conditions/roll-call.ts";
export type { WantedUnit } from "./core/agent/model.ts";
export { reservedBy, shortage } from "./core/capacity.ts";
export {
  type Finding,
  type HealthCondition,
  identifyCondition,
  type MachineCondition,
  type MachineFinding,
  WHOLE_CLUSTER,
} from "./core/conditions.ts";
export { isMovable, isMovableReplica, type Leaver, leaversOf } from "./core/drain.ts";
export type { Fact } from "./core/events.ts";
export { SERVICES_METADATA } from "./core/model.ts";
export { pinnedVolumes } from "./core/pins.ts";
export { explain } from "./core/reconcile.ts";
export { type Absent, type Misplaced, misplacedReplicas } from "./core/spread.ts";
export { FEATURES, type Feature, hasFeature } from "./core/versions.ts";
export { LastStateFiles } from "./last-state/files.ts";
export { openSavedStore } from "./last-state/saved-store.ts";
export { type EventSource, type LoopOptions, Loops, runDuties } from "./loops.ts";
export { GUARD_STATE, IMAGES_STATE, PERMIT_PREFIX, PROXY_STATE, VOLUMES_STATE } from "./registry/keys.ts";
export {
  formatMachine,
  formatPin,
  formatState,
  type Health,
  type HealthReport,
  lastChangeOf,
} from "./registry/records.ts";
export { RegistryView } from "./registry/view.ts";
export { unitFileWrites } from "./registry/writer.ts";
export { removeServices } from "./remove-services.ts";
export type { OpenServices, Services, ServicesContext } from "./services-port.ts";
export { explainRefusal, NO_QUORUM, STORE_FULL } from "./store-problem.ts";
export { Signal, Trigger } from "./time.ts";
