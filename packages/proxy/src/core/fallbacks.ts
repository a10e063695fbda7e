// Fails open: when no replica passes its check, traffic goes to those that still accept connections.
//
// The replica's machine decides this for each request, so nothing depends on when fleetd or the callers learn of a failed check. Callers keep
// sending to a machine with an unhealthy replica, and that machine passes their requests on to the machines that it believes to be healthy. It uses
// its own replica if it knows of none, or if the request has been passed on HOPS_MAX times without finding a healthy one.
import { HOPS_MAX } from "./table.ts";

/** A request is refused after this many machines. A machine whose replica has crashed must be able to pass on a request that should fail open. */
export const MACHINES_MAX = HOPS_MAX + 3;

const formatBackendName = (prefix: string) => `str(${prefix}-),concat(,sess.route)`;
const HAS_FALLBACK = `{ ${formatBackendName("open")},nbsrv -m int gt 0 } { var(sess.route),lua.has_fallback -m str true }`;

/** Rules of the frontend for other proxies. */
export const FALLBACK_RULES = `  use_backend open-%[var(sess.route)] if { ${formatBackendName("at")},nbsrv -m int eq 0 } ${HAS_FALLBACK}
  use_backend open-%[var(sess.route)] if { var(sess.hops) -m int gt ${HOPS_MAX} } ${HAS_FALLBACK} { ${formatBackendName("at")},lua.has_healthy -m str false }
`;

/** The setting that keeps two unhealthy machines from passing a request back and forth while a third one is healthy. */
export const ONWARD_SETTING = "use-server %[lua.next_machine] if { var(sess.hops) -m int gt 1 }";
