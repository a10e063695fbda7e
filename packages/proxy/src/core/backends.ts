import { ONWARD_SETTING } from "./fallbacks.ts";
import { formatLimit, formatQueue } from "./limits.ts";
import { listLocalHopSettings, mayHopLocally } from "./local-hop.ts";
import { listCallerSettings, listPeerLimits, listReplicaLimits, PEER_OPTION } from "./overload.ts";
import { listProbeSettings } from "./probes.ts";
import { FINAL_STATUS_SETTINGS, formatRouteHeader, NOTE_ATTEMPT, RETRY_SETTINGS } from "./retries.ts";
import { formatMachineChoice, listReplicaChoice } from "./sticky.ts";
import {
  DEFAULT_HEALTH_CHECK,
  DOMAIN,
  type Endpoint,
  type HealthCheck,
  hasLocalReplica,
  isHttp,
  type ProxiedService,
  type Route,
  type RouteId,
} from "./table.ts";

/** A backend of HAProxy. */
export interface Backend {
  readonly name: string;
  readonly settings: readonly string[];
  readonly servers: readonly Server[];
}

/** A slot of a backend. Servers are never added at run time, since `add server` refuses `tcp-ut`. */
export interface Server {
  readonly name: string;
  readonly options: string;
  /** Undefined while it gets no traffic. */
  readonly endpoint: Endpoint | undefined;
  /** Its state without an endpoint. `maint` also stops its checks. */
  readonly off: "drain" | "maint";
  /** False if connections keep their own port. */
  readonly hasPort: boolean;
  /** A command to send before it gives up an endpoint. */
  readonly beforeLeaving?: string;
  /** A command to send after each change. */
  readonly afterChange?: string;
}

/** Without `http-no-delay`, each proxy holds back a server-sent event for 200 ms. */
const HTTP_SETTINGS = ["mode http", "option http-no-delay", "balance leastconn"];
/**
 * Clients of gRPC share no connection, because HAProxy stops reading all streams of a connection while one of them has
 * a slow reader.
 */
const REUSE = { http: "http-reuse always", grpc: "http-reuse safe" };
/** HAProxy would answer a client that has left with status 400, and count these bytes as the replica's. */
const NO_FAREWELL = "errorfile 400 /dev/null";
/**
 * `abortonclose` ends a request when its client leaves, and in HAProxy 2.6 it works only from the `defaults` section. A TCP client, however, may close
 * its half of the connection and still wait for the response.
 */
export const TCP_SETTING = "no option abortonclose";

/** Sample expressions for the start of a server name, by the content of its port field. */
const NAME_STARTS = {
  port: "var(sess.hops,0),concat(-,sess.port,-)",
  zero: "var(sess.hops,0),concat(-0-)",
  attempt: `${NOTE_ATTEMPT},and(0),concat(-,txn.attempt,-)`,
} as const;
type PortField = keyof typeof NAME_STARTS;

/** Returns the options of a connection to another proxy. Its server name is `HOPS-PORT-ROUTE.fleet.internal`. */
export function peerTls(directory: string, route: string, field: PortField = "port"): string {
  const sni = `${NAME_STARTS[field]},concat(${route}.${DOMAIN})`;
  return `ssl crt ${directory}/proxy.pem ca-file ${directory}/trusted.pem verify required sni '${sni}'`;
}

/** The prefixes of the backends that contain the replicas on this machine. */
type LocalKind = "at" | "open";

/** Returns the names of the backends with the replicas of a route on this machine. */
export const listLocalBackends = (service: string, id: RouteId): string[] =>
  ["at", "open", ...(isHttp(id) ? ["here"] : [])].map((kind) => `${kind}-${service}-${id}`);

/** Gives up a connection after four retransmissions or three keep-alive probes, so that a GET to a dead machine is still answered within 5 seconds. */
const SILENCE_OPTION = "tcp-ut 3500ms";
/** Closes idle connections before the application does that, which could cross a request. */
const POOL_OPTION = "pool-purge-delay 400ms";

/**
 * Returns the backends of a service. For each route:
 *
 * - `to-` has the machines of the replicas.
 * - `get-` has the same for requests that may be sent twice. It gives up a silent connection early, which would also hit a slow reader of a body.
 * - `at-` has the healthy replicas on this machine, and the other machines as backups.
 * - `open-` has the replicas on this machine that accept connections. See fallbacks.ts.
 * - `here-` has the replicas on this machine for HTTP requests that stay on it. See local-hop.ts.
 */
export function backendsOf(service: ProxiedService, directory: string): Backend[] {
  return service.routes.flatMap((route) => backendsOfRoute(service, route, directory));
}

function backendsOfRoute(service: ProxiedService, route: Route, directory: string): Backend[] {
  const { name, slots } = service;
  const machines = slots.map(({ peer, fallback }) => peer ?? fallback?.peer);
  // Another machine's fallback is no better than a replica on this one.
  const others = hasLocalReplica(service) ? slots.map(({ peer, local }) => (local ? undefined : peer)) : machines;
  const own = `${name}-${route.id}`;
  const peers = (kind: "to" | "get" | "at", field: PortField, options = "") =>
    (kind === "at" ? others : machines).map((endpoint, i): Server => {
      const server = `${kind === "at" ? "p" : "r"}${i}`;
      return {
        name: server,
        options: `${peerTls(directory, own, field)} ${options}${formatProtocol(service, route.id)}`,
        endpoint,
        off: "drain",
        hasPort: true,
        // lua/machines.lua defines these commands.
        beforeLeaving: `fleet-leave ${kind}-${own} ${server}`,
        afterChange: `fleet-balance ${kind}-${own}`,
      };
    });
  const isGrpc = formatProtocol(service, route.id) !== "";
  const mode = [
    ...(isHttp(route.id) ? [...HTTP_SETTINGS, isGrpc ? REUSE.grpc : REUSE.http, NO_FAREWELL] : [TCP_SETTING]),
    formatLimit(isHttp(route.id)),
  ];
  const entry = isHttp(route.id) ? [...mode, ...listProbeSettings(service)] : mode;
  const retries = [formatRouteHeader(own), ...RETRY_SETTINGS, "srvtcpka-idle 1s", "srvtcpka-intvl 1s"];
  // The requests of gRPC share their connections, and a TCP connection cannot use an earlier one.
  const isPaced = isHttp(route.id) && !isGrpc;
  const pacing = isPaced ? listPeerLimits(directory) : [];
  const limit = isPaced ? PEER_OPTION : "";
  const limits = listReplicaLimits(service, route.id, directory);
  const choose = (kind: "to" | "get") =>
    service.isSticky === true && route.id === "h0" ? [formatMachineChoice(name, `${kind}-${own}`)] : [];
  const backends: Backend[] = [
    // First, so that a replica accepts traffic before it gets any.
    {
      name: `open-${own}`,
      settings: [...mode, ...limits, ...localSettings(service, route, "open", directory)],
      servers: replicas(service, route, "open"),
    },
    {
      name: `at-${own}`,
      settings: [
        ...mode,
        ...limits,
        ...localSettings(service, route, "at", directory),
        "option allbackups",
        ONWARD_SETTING,
      ],
      servers: [...replicas(service, route, "at"), ...peers("at", "port", "backup")],
    },
    {
      name: `to-${own}`,
      settings: [...entry, ...pacing, ...choose("to")],
      servers: peers("to", route.id === "all" ? "port" : "zero", limit),
    },
  ];
  if (!isHttp(route.id)) return backends;
  backends.push({
    name: `get-${own}`,
    settings: [...entry, ...pacing, ...retries, ...choose("get")],
    servers: peers("get", "attempt", `no-ssl-reuse ${SILENCE_OPTION} ${limit}`),
  });
  if (mayHopLocally(service)) backends.push(defineLocalHop(service, route, directory, [...entry, ...limits]));
  return backends;
}

function defineLocalHop(service: ProxiedService, route: Route, directory: string, mode: readonly string[]): Backend {
  const protocol = formatProtocol(service, route.id);
  return {
    name: `here-${service.name}-${route.id}`,
    settings: [...mode, formatConnectTimeout(service), ...listLocalHopSettings(service, route.id, directory, protocol)],
    servers: replicas(service, route, "at").map((server) => ({
      ...server,
      options: `weight 0 ${POOL_OPTION}${protocol}`,
    })),
  };
}

/** A timeout takes the replica out of traffic, although its listen queue may only be full of the requests that were held. */
const formatConnectTimeout = ({ isSingle }: ProxiedService): string => `timeout connect ${isSingle === true ? 30 : 5}s`;

function localSettings(service: ProxiedService, { id }: Route, kind: LocalKind, directory: string): string[] {
  const { healthPath, healthHost = "localhost" } = service;
  const { timeoutMs } = service.healthCheck ?? DEFAULT_HEALTH_CHECK;
  const check = ["option httpchk", `http-check send meth GET uri ${healthPath} ver HTTP/1.1 hdr host ${healthHost}`];
  return [
    ...formatQueue(service.maxConnections, isHttp(id)).settings,
    formatConnectTimeout(service),
    ...(kind === "open" || timeoutMs === DEFAULT_HEALTH_CHECK.timeoutMs
      ? []
      : [`timeout check ${formatTime(timeoutMs)}`]),
    ...(isHttp(id) ? [...listCallerSettings(service, directory), ...FINAL_STATUS_SETTINGS] : []),
    ...(id === "all" ? ["tcp-request content set-dst-port var(sess.port)"] : []),
    ...(kind === "at" && id === "h0" && healthPath !== undefined ? check : []),
    ...(service.isSticky === true && id === "h0" ? listReplicaChoice(service.name) : []),
  ];
}

const formatProtocol = ({ isGrpc }: ProxiedService, id: RouteId): string =>
  isGrpc === true && id === "h0" ? " proto h2" : "";

const formatTime = (ms: number): string => (ms % 1_000 === 0 ? `${ms / 1_000}s` : `${ms}ms`);

/**
 * The first refused connection takes a crashed replica out, so that its retry already goes elsewhere. HAProxy would then wait for the rest of a long
 * interval before it checks again, unless it has a `fastinter`. That also applies between failed checks, so `fall` is raised to span the same time.
 */
function formatReplicaCheck({ intervalMs, retries }: HealthCheck = DEFAULT_HEALTH_CHECK): string {
  const fastMs = Math.min(intervalMs, 1_000);
  const intervals = `inter ${formatTime(intervalMs)}${fastMs < intervalMs ? ` fastinter ${formatTime(fastMs)}` : ""}`;
  const fall = 1 + Math.ceil(((retries - 1) * intervalMs) / fastMs);
  return `check ${intervals} downinter 250ms fall ${fall} rise 1 observe layer4 error-limit 1 on-error mark-down`;
}

/**
 * A replica gets only one regular check. Its other ports and its server in `open-` are checked only after they have refused a connection, until they
 * accept one again.
 */
const PASSIVE_CHECK = formatReplicaCheck({ ...DEFAULT_HEALTH_CHECK, intervalMs: 86_400_000, retries: 1 });

function replicas(service: ProxiedService, { id }: Route, kind: LocalKind): Server[] {
  const { name, routes, slots, healthCheck, healthPath, failsOpen, maxConnections } = service;
  const first = routes[0]?.id ?? id;
  const isChecked = kind === "at" && id === (healthPath === undefined ? first : "h0");
  const check = isChecked ? formatReplicaCheck(healthCheck) : PASSIVE_CHECK;
  const limit = formatQueue(maxConnections, isHttp(id)).options;
  return slots.map((slot, i) => {
    const local = kind === "at" ? slot.local : (slot.fallback?.local ?? (failsOpen ? slot.local : undefined));
    const port = local?.ports[id];
    // A connection to a closed port says nothing about the replica.
    const ofAll = first === id ? "" : `track ${kind}-${name}-${first}/r${i}`;
    return {
      name: `r${i}`,
      options: (id === "all" ? ofAll : `${check} ${POOL_OPTION}`) + limit + formatProtocol(service, id),
      endpoint: local && port !== undefined ? { address: local.address, port } : undefined,
      off: "maint",
      hasPort: id !== "all",
    };
  });
}

/** Returns a backend as a section of the configuration. */
export function formatBackend({ name, settings, servers }: Backend): string {
  const lines = servers.map(({ name: server, options, endpoint, hasPort }) => {
    const { address, port } = endpoint ?? { address: "127.0.0.1", port: 1 };
    return `server ${server} ${address}${hasPort ? `:${port}` : ""} ${options}${endpoint === undefined ? " disabled" : ""}`;
  });
  return `backend ${name}\n${[...settings, ...lines].map((line) => `  ${line}\n`).join("")}`;
}
