// For programs that only talk to fleetd: nothing of the daemon is loaded.

export { VERSION } from "@keelson/types";
export type {
  CordonEntity,
  ExecInput,
  ExecOutput,
  MachineEntity,
  UnitEntity,
  UnitStateEntity,
  WhyEntity,
} from "../api/entities.ts";
export { formatCondition, type HealthCondition, isProblem } from "../core/conditions.ts";
export type { ClusterEvent } from "../core/events.ts";
export { NO_DOCKER_ADVICE } from "../core/missing-unit.ts";
export type { DesiredState } from "../core/model.ts";
export { FEATURES, type Feature, hasFeature } from "../core/versions.ts";
export { ApiError, ConfigError } from "../errors.ts";
export { SERVICE_CALLS, type ServiceCall } from "../service-calls.ts";
export { DEFAULT_ENDPOINT, FleetClient, type FleetClientOptions, parseEndpoint } from "./client.ts";
export { ClusterJournal, formatEntry, JOURNAL_LINES_MAX, type JournalPage, plainText } from "./journals.ts";
export { hashOfUnit, moveUnit, restartUnit } from "./units.ts";
