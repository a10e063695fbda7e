// For programs that only talk to fleetd: nothing of the daemon is loaded.

export { VERSION } from "@keelson/types";
export type { CordonEntity, MachineEntity, UnitEntity, UnitStateEntity, WhyEntity } from "../api/entities.ts";
export { NO_DOCKER_ADVICE } from "../core/missing-unit.ts";
export type { DesiredState } from "../core/model.ts";
export { ApiError, ConfigError } from "../errors.ts";
export { DEFAULT_ENDPOINT, FleetClient, type FleetClientOptions, parseEndpoint } from "./client.ts";
export { hashOfUnit, moveUnit, restartUnit } from "./units.ts";
