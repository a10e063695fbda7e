export { EtcdStore, LeaseGoneError, StoreCompactedError, StoreUnavailableError } from "@keelson/coordination";
export { VERSION } from "@keelson/types";
export { Agent, type AgentOptions, type LeaveOptions, type MachineIdentity } from "./agent/agent.ts";
export { type AgentMemory, type AgentMemoryStore, FileAgentMemory, MemoryAgentMemory } from "./agent/record.ts";
export { ALL_RIGHTS } from "./api/access.ts";
export type { ApiAccess, ApiContext } from "./api/context.ts";
export type { CordonEntity, MachineEntity, UnitEntity, UnitStateEntity, WhyEntity } from "./api/entities.ts";
export { type ApiRequest, type FleetAction, type Rights, readJson, sendJson } from "./api/http.ts";
export { ROUTES as FLEET_ROUTES } from "./api/routes.ts";
export { ApiServer } from "./api/server.ts";
export type { ApiTls } from "./api/tls.ts";
export { DEFAULT_ENDPOINT, FleetClient, type FleetClientOptions, parseEndpoint } from "./client/client.ts";
export type { ClusterView, Decision, DesiredState, Job, Machine, Plan } from "./core/model.ts";
export {
  type Choice,
  decide,
  explain,
  globalsOn,
  type LoadedMachine,
  type MachineAnswer,
  reconcile,
} from "./core/reconcile.ts";
export {
  type CommitResult,
  type Condition,
  EtcdFleetStore,
  type Leadership,
  MemoryEtcd,
  MemoryFleetStore,
  type MemoryStoreOptions,
  SessionLostError,
  type StoreBatch,
  type StoreEntry,
  type StoreEvent,
  type StoreSession,
  type StoreSnapshot,
  type Write,
} from "./deprecated.ts";
export { Engine, type EngineOptions } from "./engine/engine.ts";
export { ApiError, ConfigError, ContentionError } from "./errors.ts";
export { Fleetd, type FleetdOptions, type Reconfiguration } from "./fleetd.ts";
export { type ManagerChoice, type OpenedManager, openManager, runEmbeddedManager } from "./managers.ts";
export { Metrics } from "./metrics.ts";
export { DEFAULT_KEY_PREFIX, Keys } from "./registry/keys.ts";
export type { MachineEntry } from "./registry/machine-table.ts";
export type { MachineRecord, StateRecord, UnitRecord } from "./registry/records.ts";
export { Registry, type RegistryOptions } from "./registry/registry.ts";
export type { RegistryView } from "./registry/view.ts";
export { RegistryWriter } from "./registry/writer.ts";
export type { FleetStore } from "./store.ts";
