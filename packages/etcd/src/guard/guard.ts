import type { X509Certificate } from "node:crypto";

/** Something that a request does. */
export type Need =
  /** `status`: see members, health, metrics and alarms. `maintain`: disarm alarms, defragment, move the leadership. `lease`: have leases. */
  | { readonly do: "status" | "maintain" | "lease" }
  /**
   * A key, or with an `end` the keys up to it, as in etcd's API. Each character is a byte. Changes of members and users count as writes of all keys, and
   * snapshots as reads of all.
   */
  | { readonly do: "read" | "write"; readonly key: string; readonly end: string };

/** The range of all keys. */
export const ALL_KEYS = { key: "\0", end: "\0" } as const;

/** Returns why a client may not do something, or undefined if it may. */
export type Rights = (need: Need) => string | undefined;

/**
 * Returns the rights of the client with a verified certificate; `all` spares the checks. Called once for each connection. Clients on URLs without TLS have all
 * rights.
 */
export type Guard = (certificate: X509Certificate) => Rights | "all";
