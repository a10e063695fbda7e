import { type Address, formatAddress, type KeyId } from "@keelson/trust";
import type { KnownMachine } from "./calls.ts";
import type { Endpoint, Knowledge } from "./profile.ts";

type Routes = Pick<Knowledge, "servers" | "endpoints" | "reached">;

/** Reports whether two addresses are the same. */
export function isSameAddress(a: Address | undefined, b: Address | undefined): boolean {
  return a !== undefined && b !== undefined && formatAddress(a) === formatAddress(b);
}

/** Returns all addresses at which a server may answer, the recorded ones first. */
export function serverAddresses({ servers, endpoints = [] }: Routes): Address[] {
  const others = endpoints.filter((one) => !servers.some((server) => isSameAddress(server, one)));
  return [...servers, ...others.map(({ host, port }) => ({ host, port }))];
}

/** Returns the endpoint through which the cluster answered last; undefined if that was a recorded address. */
export function reachedEndpoint({ endpoints = [], reached }: Routes): Endpoint | undefined {
  return endpoints.find((one) => isSameAddress(one, reached));
}

/** Returns where to call a machine: at its endpoint while the cluster answers through endpoints, and otherwise at its recorded address. */
export function routeTo(routes: Routes, { key, address }: KnownMachine): Address | undefined {
  const reached = reachedEndpoint(routes);
  const endpoint = reached && [reached, ...(routes.endpoints ?? [])].find((one) => one.key === key);
  return endpoint === undefined ? address : { host: endpoint.host, port: endpoint.port };
}

/**
 * Returns the routes after a server has answered. Its address is kept even if the cluster has recorded another one, which this computer may not reach.
 * @param servers the recorded addresses
 */
export function afterAnswer(before: Routes, servers: readonly Address[], reached: Address, key: KeyId): Routes {
  const isRecorded = (address: Address) => servers.some((server) => isSameAddress(server, address));
  const given = (before.endpoints ?? []).filter((one) => one.isGiven && !isRecorded(one));
  const others = given.filter((one) => !isSameAddress(one, reached));
  const own = isRecorded(reached) ? [] : [{ ...reached, key, isGiven: others.length < given.length }];
  return { servers: servers.length > 0 ? servers : before.servers, endpoints: [...own, ...others], reached };
}

/** Returns the endpoints with further ones that the user has named. */
export function withGiven(
  { endpoints = [] }: Pick<Routes, "endpoints">,
  given: readonly Omit<Endpoint, "isGiven">[],
): Endpoint[] {
  const kept = endpoints.filter((old) => !given.some((one) => isSameAddress(one, old)));
  return [...given.map((one) => ({ ...one, isGiven: true })), ...kept];
}
