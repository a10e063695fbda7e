export type { ServiceHistory } from "./core/history.ts";
export type { ServiceAction, ServiceState } from "./core/services.ts";
export { cutOff, isCutOff, rejoin } from "./core/sides.ts";
export type { Action, ClusterState, MachineState, Sides, UnitAction, UnitState } from "./core/state.ts";
export { Latest } from "./latest.ts";
export { ConsoleError, ConsoleServer, type ConsoleServerOptions } from "./server.ts";
export type { ConsoleSource, ServiceSource } from "./source.ts";
