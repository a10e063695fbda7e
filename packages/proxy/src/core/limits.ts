// Keeps a service that hangs from taking all connections of a frontend. A fixed limit per service would either waste most of the capacity or fail
// when several services hang. Instead, a backend may hold three times as many connections as its frontend has left.

/** Number of connections that the services of each frontend share. */
export const CAPACITY = { ingress: 8_000, names: 16_000, peers: 16_000 } as const;

/** A backend with at most this many connections is never limited. */
const GUARANTEED = 50;

/** Returns the action with which a frontend calculates the current limit of its backends. */
export const formatShare = (frontend: keyof typeof CAPACITY): string =>
  `set-var(sess.share) fe_conn,neg,add(${CAPACITY[frontend]}),mul(3)`;

/** Returns the rule with which a backend refuses what exceeds its limit. */
export const formatLimit = (isHttp: boolean): string =>
  `${isHttp ? "http-request deny status 503" : "tcp-request content reject"} if { be_conn gt ${GUARANTEED} } { be_conn,sub(sess.share) gt 0 }`;
