import type { IncomingMessage } from "node:http";
import type { Clock, Logger, MachineId } from "@keelson/types";
import type { UnitManager } from "@keelson/unit";
import type { ConditionMonitor } from "../conditions/monitor.ts";
import type { Metrics } from "../metrics.ts";
import type { Registry } from "../registry/registry.ts";
import type { RegistryWriter } from "../registry/writer.ts";
import type { LazyServices } from "../services-port.ts";
import type { ApiRequest, Rights } from "./http.ts";
import type { ApiTls } from "./tls.ts";

/** The dependencies of the API's handlers. */
export interface ApiContext {
  readonly registry: Registry;
  readonly writer: RegistryWriter;
  /** Unit manager of this machine, for journals and statuses. */
  readonly manager: UnitManager;
  readonly machineId: MachineId;
  readonly metrics: Metrics;
  readonly extraMetrics?: () => string;
  readonly clock: Clock;
  readonly logger: Logger;
  /** For `https://` addresses, this machine's and others'. */
  readonly tls: ApiTls | undefined;
  /** Default: every client may make every call. */
  readonly access?: ApiAccess | undefined;
  /** Maximum number of items in a page. */
  readonly tokenLimit: number;
  /** Returns why this machine is not in the cluster; undefined when it is. */
  readonly problem: () => string | undefined;
  /** Returns why etcd, although it answers, has refused to register this machine. */
  readonly refusal?: () => string | undefined;
  /** Reports whether it has been in the cluster, also between two requests. */
  readonly wasRegistered?: () => boolean;
  /** Returns why the agent does not run. The API serves the cluster all the same. */
  readonly standby?: () => string | undefined;
  /** Default: the list of conditions is empty. */
  readonly conditions?: () => ConditionMonitor | undefined;
  /** Default: this fleetd runs no services. */
  readonly services?: () => LazyServices | undefined;
}

/** Decides who may make which call, and serves calls that are not fleet's on the same sockets. */
export interface ApiAccess {
  /** Answers a request with a path of its own, and reports whether it did. Called first, also while etcd is away. @throws ApiError */
  serve(context: ApiContext, request: Omit<ApiRequest, "rights">, path: string): Promise<boolean>;
  /** Returns the rights of the client. @throws ApiError if it has none */
  rightsOf(request: IncomingMessage): Rights;
  /** Returns the project to which the client is limited, if any. @throws ApiError */
  findProject?(request: IncomingMessage): string | undefined;
  /** See `ApiRequest.audit`. */
  audit?(request: IncomingMessage, details: Readonly<Record<string, unknown>>): void;
  /** Returns the machine whose certificate the client has. */
  identifyMachine?(request: IncomingMessage, context: ApiContext): MachineId | undefined;
}
