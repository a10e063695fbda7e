import { gatewayOf } from "./addresses.ts";
import { peerTls, TCP_SETTING } from "./backends.ts";
import { CERTIFICATE_LIST } from "./certificates.ts";
import { FALLBACK_RULES, MACHINES_MAX } from "./fallbacks.ts";
import { formatDeadlineLookup, formatHoldSections, formatRequestHold, HOLD_CONNECTION } from "./holds.ts";
import { formatHostRules, formatPrefixBoundary, formatRuleSections } from "./host-rules.ts";
import {
  ACCESS_LOG,
  formatForwardingRules,
  INCIDENT_FORMAT,
  LOG_FORMAT,
  NOTE_REQUEST,
  RELAXED_PARSER,
  SYNTAX_RULES,
} from "./http-rules.ts";
import { CAPACITY, formatShare } from "./limits.ts";
import { ACCEPT_RETRIES, formatLocalCheck, ROUTE_AS_ID } from "./local-hop.ts";
import { ANSWER_CHECK } from "./machine-checks.ts";
import { PROBE_SECTION } from "./probes.ts";
import { FINAL_STATUS_SETTINGS, IS_REPEATABLE, NAMELESS_RULES } from "./retries.ts";
import { SCRIPT_SETTINGS, SCRIPTS } from "./script-settings.ts";
import {
  CHALLENGE_PATH,
  isHttp,
  NAMES_PORT,
  PEER_PORT,
  type ProxyKeys,
  READY_PATH,
  routeOf,
  SELF_CHECK_TOKEN,
  type Table,
  VISITOR_ADDRESS,
} from "./table.ts";

/** What the configuration needs to know of the machine. */
export interface HaproxyHost {
  readonly directory: string;
  /** The workers run as this user, in an empty root directory. Default: as the master. */
  readonly user?: string;
  readonly threads: number;
  readonly hasIpv6: boolean;
  /** Ports of the ingress that other programs use. */
  readonly takenPorts: readonly number[];
}

const IS_HTTP = "{ var(sess.route) -m reg .-h[0-9]+$ }";
const IS_REPLICA = "{ var(sess.route) -m reg .-r[0-9]+$ }";
/** After a reload, an idle connection is closed by its next response, so that no request crosses the close. */
const HTTP_OPTIONS = `  option idle-close-on-response\n  option http-ignore-probes\n${RELAXED_PARSER}`;
/** An application could read such a Host header as another host than the one whose access lists the request has passed. */
const REFUSE_AMBIGUOUS_HOST = String.raw`http-request deny status 400 if { req.fhdr(host) -m reg '[,@/\x5c\s]' }`;
const HTTPS_PORT = 443;
/** The name of the ring buffer in which HAProxy notes each server that goes down. fleetd subscribes to it. */
export const ALERTS = "alerts";
/** The name of the ring buffer in which it notes each request that has not ended well. */
export const INCIDENTS = "incidents";
/** The socket at which the current worker answers queries. Unlike the master, it can stream the alerts. */
export const WORKER_SOCKET = "worker.sock";

/** Returns the ports that the ingress and the relays need. */
export function ingressPorts({ ingress, relays = [] }: Table, keys: ProxyKeys): number[] {
  return [...webPorts({ ingress }, keys), ...[...(ingress?.listeners ?? []), ...relays].map(({ port }) => port)];
}

function webPorts({ ingress }: Pick<Table, "ingress">, { certificates }: ProxyKeys): number[] {
  if (ingress === undefined || ingress.hosts.length === 0) return [];
  return Object.keys(certificates).length === 0 ? [80] : [80, HTTPS_PORT];
}

function bind({ hasIpv6 }: HaproxyHost, port: number, options = ""): string {
  return `  bind :${port} ${options}\n${hasIpv6 ? `  bind :::${port} v6only ${options}\n` : ""}`;
}

const formatLocalHop = (directory: string, route: string, condition = ""): string =>
  `${ROUTE_AS_ID}  use_backend here-%[var(${route})] if ${formatLocalCheck(directory, route)} ${condition}\n`;

function expectProxyProtocol({ directory }: HaproxyHost): string {
  return `  tcp-request connection expect-proxy layer4 if { src,map_ip(${directory}/proxy-protocol.map) -m found }\n`;
}

/** Returns the configuration without the backends of services, for HAProxy 2.6 and later. */
export function formatFrontends(table: Table, keys: ProxyKeys, host: HaproxyHost): string {
  return [
    defaults(host),
    names(table, host),
    peers(host),
    formatWorkerHop(host),
    formatHoldSections(host.directory),
    PROBE_SECTION,
    formatRuleSections(table.ingress),
    web(table, keys, host),
    listeners(table, host),
    formatRelays(table, host),
  ].join("");
}

/**
 * The connect timeout includes the TLS handshake, and must be long. After a reload each request needs a handshake until the pools have filled. If
 * a busy proxy gave those up and retried them, its pools would never fill. Checks, not this timeout, end connections to a dead machine.
 *
 * `log-separate-errors` raises the level of failed requests, so that fleetd gets only those. With `contstats`, the bytes of a connection count before it ends.
 *
 * Scripts are never interrupted, because HAProxy 2.6.12 can corrupt the stack of Lua 5.4 when it resumes them. They yield by themselves.
 */
function defaults({ directory, user, threads }: HaproxyHost): string {
  return `global
${user === undefined ? "" : `  user ${user}\n  group ${user}\n  chroot ${directory}/empty\n`}  nbthread ${threads}
  maxconn ${CAPACITY.ingress + CAPACITY.names + CAPACITY.peers}
  no strict-limits
  noreuseport
  tune.http.maxhdr 500
  mworker-max-reloads 50
  ssl-default-bind-options ssl-min-ver TLSv1.3
  ssl-default-bind-ciphers ECDHE+AESGCM:ECDHE+CHACHA20
  tune.lua.forced-yield 100000000
${[SCRIPT_SETTINGS, ...SCRIPTS].map((name) => `  lua-load ${directory}/${name}\n`).join("")}\
  stats socket ${directory}/${WORKER_SOCKET} mode 600 level operator
  stats timeout 24d
  log stderr format short daemon info warning
  log ring@${ALERTS} format raw daemon alert
  log ring@${INCIDENTS} format rfc5424 daemon err
ring ${ALERTS}
  size 16384
ring ${INCIDENTS}
  format rfc5424
  maxlen 512
  size 262144
defaults
  log global
  option dontlog-normal
  option dontlognull
  option log-separate-errors
  option contstats
  log-format "${LOG_FORMAT}"
  log-format-sd "${INCIDENT_FORMAT}"
  timeout connect 30s
  timeout check 5s
  timeout client 24d
  timeout server 24d
  timeout tunnel 24d
  timeout http-request 1m
  timeout http-keep-alive 15m
  option abortonclose
  option tcpka
  clitcpka-idle 30s
  clitcpka-intvl 10s
  srvtcpka-idle 30s
  srvtcpka-intvl 10s
  option redispatch 1
  retries 3
  balance roundrobin
`;
}

function names({ range }: Table, { directory }: HaproxyHost): string {
  return `frontend names
${HTTP_OPTIONS}  bind ${gatewayOf(range)}:${NAMES_PORT}
  tcp-request session set-var(sess.port) dst_port
  tcp-request session set-var(sess.route) dst,concat(:0),map(${directory}/routes.map)
  tcp-request session set-var(sess.route) dst,concat(:,sess.port),map(${directory}/routes.map)
  tcp-request session set-var(sess.group) src,map_ip(${directory}/subnets.map,${gatewayOf(range)})
  tcp-request session reject unless { src ${range} } || { dst,ipmask(24),concat(:,sess.group),map(${directory}/callers.map) -m found }
${formatDeadlineLookup(directory)}\
  tcp-request content ${formatShare("names")}
  tcp-request content switch-mode http if ${IS_HTTP}
  http-request ${formatShare("names")}
${NOTE_REQUEST}${SYNTAX_RULES}${formatRequestHold(directory, "sess.route")}\
  use_backend current-worker if { stopping } ${IS_HTTP}
${HOLD_CONNECTION} !${IS_HTTP}
  use_backend replica-machines if ${IS_REPLICA}
${formatLocalHop(directory, "sess.route", IS_HTTP)}\
  use_backend at-%[var(sess.route)] if ${formatLocalCheck(directory, "sess.route")}
  use_backend get-%[var(sess.route)] if ${IS_HTTP} ${IS_REPEATABLE}
  use_backend to-%[var(sess.route)]
backend replica-machines
  ${TCP_SETTING}
  tcp-request content set-dst var(sess.route),map(${directory}/machines.map)
  server any 0.0.0.0:${PEER_PORT} ${peerTls(directory, ",sess.route,")} no-ssl-reuse
`;
}

/**
 * The connection of a held request is closed after its response. If the replica has moved meanwhile, the caller's proxy would otherwise keep it
 * in its pool, and go on sending requests through this machine. The table `upgraded` counts the WebSockets of local replicas.
 * With `defer-accept`, a check of the machine's kernel does not wake the proxy.
 */
function peers(host: HaproxyHost): string {
  const { directory } = host;
  const container = `var(sess.route),map(${directory}/containers.map)`;
  return `frontend peers
${HTTP_OPTIONS}${bind(host, PEER_PORT, `ssl crt ${directory}/proxy.pem ca-file ${directory}/trusted.pem verify required defer-accept`)}\
  tcp-request session set-var(sess.hops) ssl_fc_sni,field(1,-),add(1)
  tcp-request session set-var(sess.port) ssl_fc_sni,field(2,-)
  tcp-request session set-var(sess.route) ssl_fc_sni,field(1,.),field(3,-,0)
${formatDeadlineLookup(directory)}\
  tcp-request content reject if { var(sess.hops) -m int gt ${MACHINES_MAX} }
  tcp-request content ${formatShare("peers")}
  tcp-request content switch-mode http if ${IS_HTTP}
${NAMELESS_RULES}\
  ${ANSWER_CHECK}
  http-request ${formatShare("peers")}
${NOTE_REQUEST}${formatRequestHold(directory, "sess.route")}\
  http-response track-sc1 var(sess.route) table upgraded if { status 101 } { srv_name -m beg r }
  http-after-response set-header connection close if { var(txn.held) -m found } !{ status 101 }
  use_backend current-worker if { stopping } ${IS_HTTP}
${HOLD_CONNECTION} !${IS_HTTP}
  use_backend replica-containers if { ${container} -m found }
${FALLBACK_RULES}\
  use_backend at-%[var(sess.route)]
backend upgraded
  stick-table type string len 64 size 64k expire 1m store conn_cur
backend replica-containers
  ${TCP_SETTING}
  tcp-request content set-dst ${container}
  tcp-request content set-dst-port var(sess.port)
  server any 0.0.0.0
`;
}

/** A worker from before a reload takes no commands, so its table is stale. It passes the last request of each connection to the current one. */
const formatWorkerHop = ({ directory }: HaproxyHost): string => `backend current-worker
  mode http
  option http-server-close
  option http-no-delay
  http-request set-header x-fleet-route %[var(sess.route)]%[var(txn.route)]
  ${FINAL_STATUS_SETTINGS.join("\n  ")}
  server own abns@fleet-proxy
frontend old-workers
  mode http
  bind abns@fleet-proxy
${RELAXED_PARSER}${NOTE_REQUEST}\
  http-request set-var(txn.route) req.hdr(x-fleet-route)
  http-request del-header x-fleet-route
${ACCEPT_RETRIES}\
${formatRequestHold(directory, "txn.route")}\
  use_backend current-worker if { stopping }
  use_backend get-%[var(txn.route)] if ${IS_REPEATABLE}
  use_backend to-%[var(txn.route)]
`;

function web(table: Table, keys: ProxyKeys, host: HaproxyHost): string {
  const { directory, takenPorts } = host;
  const ports = webPorts(table, keys).filter((port) => !takenPorts.includes(port));
  if (ports.length === 0) return "";
  const tls = `ssl crt-list ${directory}/${CERTIFICATE_LIST} alpn h2,http/1.1 ssl-min-ver TLSv1.2`;
  const setting = (name: string) => `str(${name}),map(${directory}/ingress.map)`;
  const route = (name: string) => `var(${name}),concat(,txn.path,/),map_beg(${directory}/hosts.map)`;
  const hasCertificate = (name: string) => `{ var(${name}),map(${directory}/https.map) -m found }`;
  const redirect = (name: string) =>
    `  http-request redirect scheme https code 308 if ${hasCertificate(name)} !{ req.hdr(x-forwarded-proto) https } !{ ssl_fc }\n`;
  return `frontend ingress
  mode http
${HTTP_OPTIONS}  maxconn ${CAPACITY.ingress}
  timeout client 5m
${ports.map((port) => bind(host, port, port === HTTPS_PORT ? tls : "")).join("")}\
${expectProxyProtocol(host)}${table.ingress?.hasAccessLog === true ? ACCESS_LOG : ""}${NOTE_REQUEST}${SYNTAX_RULES}\
  http-request set-log-level silent if { path ${READY_PATH} }
  http-request return status 200 if { path ${READY_PATH} } { ${setting("ready")} -m found }
  http-request return status 503 if { path ${READY_PATH} }
  ${REFUSE_AMBIGUOUS_HOST}
  http-request set-var(txn.host) req.hdr(host),field(1,:),rtrim(.),lower
  acl own-challenge path ${CHALLENGE_PATH}${SELF_CHECK_TOKEN}
  acl own-challenge var(txn.host),map(${directory}/challenges.map) -m found
  acl own-challenge str(*),map(${directory}/challenges.map) -m found
  http-request return status 200 content-type text/plain lf-string "%[path,field(-1,/)].%[${setting("thumbprint")}]" if { path_reg ^/[.]well-known/acme-challenge/[-_A-Za-z0-9]+$ } own-challenge { ${setting("thumbprint")} -m found }
${formatForwardingRules(directory)}\
  http-request set-var(txn.domain) var(txn.host),field(2,.,0)
  http-request set-var(txn.wildcard) str(*.),concat(,txn.domain)
  http-request ${formatShare("ingress")}
  http-request set-var(txn.path) path
  http-request set-var(txn.route) ${route("txn.wildcard")}
  http-request set-var(txn.route) ${route("txn.host")}
  http-request return status 404 content-type text/plain string "no service has this host and path\\n" unless { var(txn.route) -m found }
${formatPrefixBoundary(directory)}\
${ports.includes(HTTPS_PORT) ? redirect("txn.host") + redirect("txn.wildcard") : ""}\
${formatHostRules(table.ingress, directory)}\
${formatRequestHold(directory, "txn.route")}\
  use_backend current-worker if { stopping }
${formatLocalHop(directory, "txn.route")}\
  use_backend get-%[var(txn.route)] if ${IS_REPEATABLE}
  use_backend to-%[var(txn.route)]
`;
}

/** A listener rejects fleetd's test of the firewall after the handshake, so that the application never sees it. */
function listeners({ ingress, services }: Table, host: HaproxyHost): string {
  const sections = (ingress?.listeners ?? []).map(({ port, service: name, target, route: kept }) => {
    const service = services.find((one) => one.name === name);
    const route = service && (service.routes.find(({ id }) => id === kept) ?? routeOf(service, target));
    if (route === undefined || host.takenPorts.includes(port)) return "";
    const http = `${HTTP_OPTIONS}${NOTE_REQUEST}${SYNTAX_RULES}${formatForwardingRules(host.directory)}\
${formatRequestHold(host.directory, "sess.route")}\
  use_backend current-worker if { stopping }
${formatLocalHop(host.directory, "sess.route")}\
  use_backend get-${name}-${route.id} if ${IS_REPEATABLE}
`;
    const tcp = `${formatDeadlineLookup(host.directory)}${HOLD_CONNECTION}\n`;
    return `frontend listen-${port}
  mode ${isHttp(route.id) ? "http" : "tcp"}
  maxconn ${CAPACITY.ingress}
${bind(host, port)}\
  tcp-request connection reject if { src ${VISITOR_ADDRESS} }
${expectProxyProtocol(host)}\
  tcp-request session set-var(sess.port) int(${target})
  tcp-request session set-var(sess.route) str(${name}-${route.id})
${isHttp(route.id) ? http : tcp}  default_backend to-${name}-${route.id}
`;
  });
  return sections.join("");
}

function formatRelays({ relays = [] }: Table, { directory, hasIpv6, takenPorts }: HaproxyHost): string {
  const sections = relays
    .filter(({ port }) => hasIpv6 && !takenPorts.includes(port))
    .map(
      ({ port, service, slot, target }) => `frontend relay-${port}
  maxconn ${CAPACITY.ingress}
  bind :::${port} v6only
  tcp-request session set-var(sess.port) int(${target})
  tcp-request session set-var(sess.route) str(${service}-r${slot})
  tcp-request session reject unless { var(sess.route),map(${directory}/containers.map) -m found }
  default_backend replica-containers
`,
    );
  return sections.join("");
}
