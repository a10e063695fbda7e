// A request normally passes two proxies with TLS in between, even if both are the same process. If all replicas of a service are on this machine
// and healthy, the frontend sends it to one of them directly instead, through the backend `here-`.
//
// That backend makes only the first attempt. Its replicas have no weight and are chosen by name, so a retry goes to its other servers. They pass
// the request back to this proxy, where it takes the normal path, with its health checks, its fallbacks and the rest of its retry budget.
import { IS_REPEATABLE } from "./retries.ts";
import { isHttp, type ProxiedService, type RouteId } from "./table.ts";

/** For each route that takes the local hop, the number of its replicas. For `N:ROUTE`, the server of the Nth replica. */
export const LOCAL_MAP = "local.map";
const RETRY_SOCKET = "abns@fleet-proxy-retry";

/** The setting of a frontend with which a retry names its route, in the PROXY protocol. A header would also reach the application. */
export const ROUTE_AS_ID = "  unique-id-format %[var(sess.route)]%[var(txn.route)]\n";

/** The lines with which a frontend accepts these retries. It takes them for requests that began long ago, and so for second attempts. */
export const ACCEPT_RETRIES = `  bind ${RETRY_SOCKET} accept-proxy
  http-request set-var(txn.route) fc_pp_unique_id
  http-request set-var(txn.began) int(1) if { fc_rcvd_proxy }
`;

/** Reports whether a service can take the local hop. Queues and cookies need all requests in one backend. */
export const mayHopLocally = ({ maxConnections, isSticky }: ProxiedService): boolean =>
  maxConnections === undefined && isSticky !== true;

/** Returns the entries of a service in {@link LOCAL_MAP}. */
export function listLocalHops(service: ProxiedService): [key: string, value: string][] {
  const { name, routes, slots } = service;
  const isElsewhere = slots.some(({ peer, local }) => peer !== undefined && local === undefined);
  if (isElsewhere || !mayHopLocally(service)) return [];
  return routes.flatMap(({ id }) => {
    const servers = slots.flatMap(({ local }, i) => (local?.ports[id] === undefined ? [] : `r${i}`));
    const choices = isHttp(id) ? servers.map((server, n): [string, string] => [`${n}:${name}-${id}`, server]) : [];
    return servers.length === 0 ? [] : [...choices, [`${name}-${id}`, String(servers.length)]];
  });
}

/** Returns the condition that the route in a variable takes the local hop. It sets `txn.replicas`. */
export const formatLocalCheck = (directory: string, route: string): string =>
  `{ var(${route}),map(${directory}/${LOCAL_MAP}),add(0),set-var(txn.replicas) -m found } { str(at-),concat(,${route}),nbsrv,sub(txn.replicas) eq 0 }`;

/** Returns the settings of the backend `here-`. It has two servers for retries, because HAProxy waits a second before it retries with only one. */
export function listLocalHopSettings(
  { name, address }: ProxiedService,
  id: RouteId,
  directory: string,
  protocol: string,
): string[] {
  const [route, turn] = [`${name}-${id}`, `proc.turn.${address}.${id}`];
  const options = `pool-max-conn 0 send-proxy-v2 proxy-v2-options unique-id${protocol}`;
  return [
    "retries 1",
    "retry-on conn-failure empty-response",
    `http-request set-var(txn.repeatable) bool(true) if ${IS_REPEATABLE}`,
    "http-request disable-l7-retry unless { var(txn.repeatable) -m found }",
    `http-response track-sc1 str(${route}) table upgraded if { status 101 } { srv_name -m beg r }`,
    // The replicas take turns unless one of them has a queue. lua/replica-limits.lua defines the fetch.
    "use-server %[lua.least_busy] if { queue gt 0 }",
    `use-server %[var(${turn},0),add(1),mod(txn.replicas),set-var(${turn}),concat(:${route}),map(${directory}/${LOCAL_MAP})] if TRUE`,
    ...["p0", "p1"].map((server) => `server ${server} ${RETRY_SOCKET} ${options}`),
  ];
}
