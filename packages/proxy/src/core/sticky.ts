// Sticky sessions. A cookie names the slot of a replica, and the servers of a slot have the same name in all backends.
//
// HAProxy's own `cookie` setting would keep sending clients to a replica that drains, and to a machine that does not answer.

const nameCookie = (service: string): string => `fleet-${service}`;

/** Returns the setting of a backend whose servers are machines. lua/machines.lua defines the converter. */
export const formatMachineChoice = (service: string, backend: string): string =>
  `use-server %[req.cook(${nameCookie(service)}),lua.usable_peer(${backend})] if { req.cook(${nameCookie(service)}) -m found }`;

/** Returns the settings of a backend whose servers are replicas. HAProxy ignores the choice of a server that is down. */
export function listReplicaChoice(service: string): string[] {
  const cookie = nameCookie(service);
  const isNew = "{ srv_name -m beg r } !{ srv_name,strcmp(txn.slot) eq 0 }";
  return [
    "http-request set-var(txn.slot) str(none)",
    `http-request set-var(txn.slot) req.cook(${cookie}) if { req.cook(${cookie}) -m reg ^r[0-9]+$ }`,
    "http-request set-var(txn.secure) str(;Secure) if { req.hdr(x-forwarded-proto) https }",
    `http-response add-header set-cookie "${cookie}=%[srv_name]; Path=/; HttpOnly%[var(txn.secure)]" if ${isNew}`,
    "use-server %[var(txn.slot)] if { var(txn.slot) -m beg r }",
  ];
}
