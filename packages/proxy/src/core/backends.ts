import { formatLimit } from "./limits.ts";
import { FINAL_STATUS_SETTINGS, formatRouteHeader, NOTE_ATTEMPT, RETRY_SETTINGS } from "./retries.ts";
import {
  DEFAULT_HEALTH_CHECK,
  DOMAIN,
  type Endpoint,
  type HealthCheck,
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
  /** `maint` would end the requests under way on a server with `shutdown-sessions`. */
  readonly off: "drain" | "maint";
  /** False if connections keep their own port. */
  readonly hasPort: boolean;
}

/** The kernel answers this check, so a busy proxy does not count as dead. */
const MACHINE_CHECK = "check no-check-ssl inter 1s fastinter 100ms fall 3 rise 1";

/** Without `http-no-delay`, each proxy holds back a server-sent event for 200 ms. */
const HTTP_SETTINGS = ["mode http", "option http-no-delay", "http-reuse always"];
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

/** Returns the backend with the replicas of a route on this machine. */
export const localBackend = (service: string, id: RouteId): string => `at-${service}-${id}`;

/**
 * Returns the backends of a service. For each route:
 *
 * - `to-` has the machines of the ready replicas.
 * - `get-` has the same for requests that may be sent twice. It gives up a silent connection early, which would also hit a slow reader of a body.
 * - `at-` has the replicas on this machine, and the other machines as backups.
 */
export function backendsOf(service: ProxiedService, directory: string): Backend[] {
  const { name, routes, slots } = service;
  return routes.flatMap((route, position): Backend[] => {
    const own = `${name}-${route.id}`;
    const track = (i: number) => `track to-${name}-${routes[0]?.id}/r${i}`;
    const peers = (prefix: string, field: PortField, options: (i: number) => string) =>
      slots.map(
        ({ peer, local }, i): Server => ({
          name: `${prefix}${i}`,
          options: `${peerTls(directory, own, field)} ${options(i)}`,
          endpoint: prefix === "p" && local !== undefined ? undefined : peer,
          off: "drain",
          hasPort: true,
        }),
      );
    const mode = [...(isHttp(route.id) ? HTTP_SETTINGS : [TCP_SETTING]), formatLimit(isHttp(route.id))];
    const to = peers(
      "r",
      route.id === "all" ? "port" : "zero",
      (i) => `${position === 0 ? MACHINE_CHECK : track(i)} on-marked-down shutdown-sessions`,
    );
    const backups = peers("p", "port", (i) => `backup ${track(i)} on-marked-down shutdown-sessions`);
    const retries = [formatRouteHeader(own), ...RETRY_SETTINGS, "srvtcpka-idle 1s", "srvtcpka-intvl 1s"];
    return [
      { name: `to-${own}`, settings: mode, servers: to },
      ...(isHttp(route.id)
        ? [
            {
              name: `get-${own}`,
              settings: [...mode, ...retries],
              servers: peers("r", "attempt", (i) => `no-ssl-reuse tcp-ut 2500ms ${track(i)}`),
            },
          ]
        : []),
      {
        name: localBackend(name, route.id),
        settings: [...mode, ...localSettings(service, route)],
        servers: [...replicas(service, route), ...backups],
      },
    ];
  });
}

function localSettings(service: ProxiedService, { id }: Route): string[] {
  const { healthPath, healthHost = "localhost" } = service;
  const { timeoutMs } = service.healthCheck ?? DEFAULT_HEALTH_CHECK;
  const check = ["option httpchk", `http-check send meth GET uri ${healthPath} ver HTTP/1.1 hdr host ${healthHost}`];
  return [
    "option allbackups",
    // A timeout takes the replica out of traffic, although its listen queue may only be full of the requests that were held.
    `timeout connect ${service.isSingle === true ? 30 : 5}s`,
    ...(timeoutMs === DEFAULT_HEALTH_CHECK.timeoutMs ? [] : [`timeout check ${formatTime(timeoutMs)}`]),
    ...(isHttp(id) ? FINAL_STATUS_SETTINGS : []),
    ...(id === "all" ? ["tcp-request content set-dst-port var(sess.port)"] : []),
    ...(id === "h0" && healthPath !== undefined ? check : []),
  ];
}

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

function replicas({ name, routes, slots, healthCheck }: ProxiedService, { id }: Route): Server[] {
  const first = routes[0]?.id ?? id;
  return slots.map(({ local }, i) => {
    const port = local?.ports[id];
    // A connection to a closed port says nothing about the replica.
    const ofAll = first === id ? "" : `track ${localBackend(name, first)}/r${i}`;
    return {
      name: `r${i}`,
      // Idle connections are closed before the application does that, which could cross a request.
      options: id === "all" ? ofAll : `${formatReplicaCheck(healthCheck)} pool-purge-delay 400ms`,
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
