import { CoreError } from "@keelson/types";
import type { Outcomes } from "./core/outcomes.ts";
import type { Probes } from "./core/probes.ts";
import type { ProxyKeys, RouteId, Table } from "./core/table.ts";

/** The proxy does not run, or has not taken a table. */
export class ProxyError extends CoreError<"ERR_PROXY"> {
  readonly code = "ERR_PROXY";
}

export interface ProxyStatus {
  /** The port for the proxies of other machines. */
  readonly peerPort: number;
  /** Ports of the ingress that are not bound, since other programs use them. */
  readonly takenPorts: readonly number[];
  /** What does not work although the table was applied. */
  readonly problem?: string;
}

/** A request that has failed or was abandoned. */
export interface Failure {
  /** By the wall clock. */
  readonly atMs: number;
  readonly client: string;
  /** See `generalizePath`. Undefined for a TCP connection. */
  readonly path?: string;
}

/** What callers on one machine, and clients of its ingress, have sent to a service. A request is answered only when its response has ended. */
export interface Traffic extends Outcomes {
  /** Moving average of the time until the headers of a response. Undefined without HTTP. */
  readonly latencyMs?: number;
  /** The total time for which the clients of the abandoned requests have waited. */
  readonly waitedMs: number;
  /** The latest failure for each of some combinations of a client and a path. */
  readonly failures: readonly Failure[];
  /**
   * The failed requests that were refused because the service was overloaded. Undefined if the proxy does not count
   * them.
   */
  readonly refused?: number;
  /** The part that was for a health path. Undefined if there was none, or if the proxy does not count it. */
  readonly probes?: Probes;
}

/** The outcomes of replicas, by service and slot. */
export type OutcomesBySlot = ReadonlyMap<string, ReadonlyMap<number, Outcomes>>;

/** How a replica has failed its health check. */
export type FailedCheck = "refused" | "timeout" | "error";

/** The replicas that the proxy has taken out of traffic, by service and slot. */
export type FailedChecks = ReadonlyMap<string, ReadonlyMap<number, FailedCheck>>;

/** The health checks that a proxy makes of the replicas on its machine. */
export interface ProxyChecks {
  /** Calls `fn` once it has subscribed, and then whenever a check may have failed. Resolves when the proxy stops or reloads, or when the signal aborts. Abandoned requests are counted only meanwhile. */
  watch(fn: () => void, signal: AbortSignal): Promise<void>;
  /** @throws ProxyError */
  readFailed(): Promise<FailedChecks>;
}

/** The proxy of a machine. It runs in another process, and keeps its last table while fleetd is down. */
export interface Proxy {
  /** Missing if the proxy makes no checks. */
  readonly checks?: ProxyChecks;
  /** Starts the proxy if needed, and resolves when new requests follow the table. Calls must not overlap. @throws ProxyError */
  apply(table: Table, keys: ProxyKeys): Promise<ProxyStatus>;
  /** Returns the number of HTTP requests and TCP connections that a replica on this machine has on some routes. @throws ProxyError */
  sessions(service: string, slot: number, routes: readonly RouteId[]): Promise<number>;
  /** Returns how many sessions of a service's replicas on this machine are upgraded connections, such as WebSockets. Missing if the proxy supports none. @throws ProxyError */
  countUpgraded?(service: string, routes: readonly RouteId[]): Promise<number>;
  /**
   * Returns the outcomes of this machine's replicas on some routes of some services. A slot keeps counting when its replica is replaced.
   *
   * @throws ProxyError
   */
  countOutcomes?(routes: ReadonlyMap<string, readonly RouteId[]>): Promise<OutcomesBySlot>;
  /** Returns the IPv4 addresses that the machine has, without the floating address. Missing if the proxy cannot hold one. */
  listOwnAddresses?(): Promise<string[]>;
  /** Returns the traffic since the last start or reload, by service. @throws ProxyError */
  traffic(): Promise<ReadonlyMap<string, Traffic>>;
}
