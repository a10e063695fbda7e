// The rules for HTTP requests that are the same on every way into the cluster.

/** Accepts raw UTF-8 in a URL, as curl sends it. Where requests enter the cluster, {@link SYNTAX_RULES} must follow. */
export const RELAXED_PARSER = `.if version_atleast(3.1)
  option accept-unsafe-violations-in-http-request
.else
  option accept-invalid-http-request
.endif
`;

/**
 * Refuses what else the relaxed parser accepts, and an application might read differently than the proxy: invalid header names, other protocol
 * versions, a fragment, a target that is neither a path nor a URL, and an absolute URL that contradicts the Host header.
 */
export const SYNTAX_RULES = String.raw`  http-request set-var(txn.authority) req.fhdr(host),lower
  http-request deny status 400 if { req.hdr_names(:) -m reg '[^-:!#$%&\x27*+.^_\x60|~0-9A-Za-z]' }
  http-request deny status 400 if !{ req.ver 1.0 1.1 2.0 } || { url -m sub '#' }
  http-request deny status 400 if !{ url -m beg / } !{ url -m reg '^([*]$|[A-Za-z]+://)' }
  http-request deny status 400 if !{ url -m beg / * } !{ url,field(3,/),field(1,?),lower,strcmp(txn.authority) eq 0 }
`;

/** Notes a request for {@link LOG_FORMAT} and {@link INCIDENT_FORMAT}. The query is left out, because it often contains tokens. */
export const NOTE_REQUEST = `  http-request set-var(txn.method) method
  http-request set-var(txn.target) base
  http-request set-var(txn.arrived) date(0,ms)
  http-after-response set-var(txn.status) status
  http-after-response set-var(txn.status) var(txn.final)
`;

/** The log line of a failed request or TCP connection. */
export const LOG_FORMAT =
  "request failed: client %ci status %[var(txn.status)] %ft %b/%s state %ts retries %rc times %Tw/%Tc/%Tt %[var(txn.method)] %[var(txn.target),bytes(0,500),regsub('[^!-~]',?,g)]";

const printable = (variable: string, bytes: number) => `%[var(txn.${variable}),bytes(0,${bytes}),regsub('[^!-~]',?,g)]`;

/** The same for fleetd. It is the structured data of RFC 5424, which the journal does not get, and which the access log leaves alone. */
export const INCIDENT_FORMAT = `[incident %[date(0,ms)] %b %s %ts %[var(txn.status)] %[date(0,ms),sub(txn.arrived)] %ci %[var(txn.client)] ${printable("target", 200)} %Tw]`;

/** Settings with which a frontend logs every request. The line contains the status, the size of the response, and its time in milliseconds. */
export const ACCESS_LOG = `  no option dontlog-normal
  http-request set-var(txn.is_logged) bool(true)
  http-request set-var(txn.agent) "req.fhdr(user-agent),regsub(' ',_,g)"
  log-format "access: client=%[var(txn.client)] method=%[var(txn.method)] url=${printable("target", 500)} status=%[var(txn.status)] bytes=%B ms=%Ta route=%[var(txn.route)] state=%ts agent=${printable("agent", 200)}"
`;

/** Number of entries at the end of X-Forwarded-For that HAProxy can read. */
const ENTRIES_MAX = 10;

/**
 * Returns the rules that set `txn.client` to the last address in X-Forwarded-For that is not trusted, as nginx does with `real_ip_recursive`. If
 * that entry is not an address, the client is 0.0.0.0, because the address of a load balancer might pass an allow list. Quotes are refused: with
 * one, a client could make HAProxy read its own text and the address that a load balancer has appended as a single entry.
 */
function formatClientRules(directory: string): string {
  // HAProxy removes one level of backslashes within double quotes.
  const dropPort = String.raw`regsub('^(?|([0-9.]+):[0-9]+|\\[(.*)\\](?::[0-9]+)?)\$','\\1')`;
  const steps = Array.from(
    { length: ENTRIES_MAX - 1 },
    (_, i) =>
      `  http-request set-var(txn.client) "req.hdr(x-forwarded-for,-${i + 2}),${dropPort}" if trusted is-relayed\n`,
  );
  return `  acl is-relayed var(txn.client),map_ip(${directory}/trusted.map) -m found
  http-request set-var(txn.client) src
  http-request deny status 400 if trusted { req.fhdr(x-forwarded-for) -m sub '"' }
${steps.join("")}\
  http-request set-var(txn.client) ipv4(0.0.0.0) if trusted is-relayed { req.hdr_cnt(x-forwarded-for) gt ${ENTRIES_MAX} }
  http-request set-var(txn.client) ipv4(0.0.0.0) if trusted !{ var(txn.client),ipmask(32,128) -m found }
  http-request set-var(txn.client) var(txn.client),ipmask(32,128) if trusted
`;
}

/**
 * Returns the rules that set `txn.client`, and describe the client to the application. Only a trusted load balancer may do that itself. One that
 * appends to X-Forwarded-For usually passes on the X-Real-IP of its client, so that header is replaced. CGI and its successors read `_` in a header
 * name as `-` (RFC 3875, 4.1.18), and turn `Proxy` into the variable HTTP_PROXY; load balancers pass both on.
 */
export function formatForwardingRules(directory: string): string {
  const setDefault = (name: string, value: string, condition = "") =>
    `  http-request set-header x-forwarded-${name} ${value} if !{ req.hdr(x-forwarded-${name}) -m found } ${condition}`;
  return `  acl trusted src,map_ip(${directory}/trusted.map) -m found
  http-request del-header '^(proxy$|(?=.*[^-a-z0-9])x[^a-z0-9](forwarded[^a-z0-9]|real.ip$))' -m reg
  http-request del-header x-forwarded- -m beg unless trusted
  http-request del-header forwarded unless trusted
  http-request add-header x-forwarded-for %[src]
${formatClientRules(directory)}\
  http-request set-header x-real-ip %[var(txn.client)] unless trusted { req.hdr_cnt(x-forwarded-for) eq 1 } { req.hdr(x-real-ip) -m found }
${setDefault("proto", "%[ssl_fc,iif(https,http)]")}
${setDefault("host", "%[req.hdr(host)]")}
${setDefault("port", "%[req.hdr(x-forwarded-host),field(-1,:)]", "{ req.hdr(x-forwarded-host) -m reg :[0-9]+$ }")}
${setDefault("port", "443", "{ req.hdr(x-forwarded-proto) https }")}
${setDefault("port", "80")}
`;
}
