import { type Address, formatAddress, type KeyId } from "@keelson/trust";
import type { KnownMachine } from "./calls.ts";
import type { Endpoint, Knowledge } from "./profile.ts";

type Routes = Pick<Knowledge, "machines" | "servers" | "endpoints" | "reached">;

/** Reports whether two addresses are the same. */
export function isSameAddress(a: Address | undefined, b: Address | undefined): boolean {
  return a !== undefined && b !== undefined && formatAddress(a) === formatAddress(b);
}

/** Returns the endpoints that are not known to be those of workers. */
export function serverEndpoints({ machines, endpoints = [] }: Routes): Endpoint[] {
  return endpoints.filter(({ key }) => !machines.some((one) => one.key === key && one.role !== "server"));
}

/** Returns all addresses at which a server may answer, the recorded ones first. */
export function serverAddresses(routes: Routes): Address[] {
  const { servers } = routes;
  const others = serverEndpoints(routes).filter((one) => !servers.some((server) => isSameAddress(server, one)));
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
 * @param machines as the cluster has recorded them
 */
export function afterAnswer(before: Routes, machines: readonly KnownMachine[], reached: Address, key: KeyId): Routes {
  const servers = machines.flatMap(({ role, address }) => (role === "server" && address ? [address] : []));
  const isRecorded = (address: Address) => machines.some((one) => isSameAddress(one.address, address));
  const given = (before.endpoints ?? []).filter((one) => one.isGiven && !isRecorded(one));
  const others = given.filter((one) => !isSameAddress(one, reached));
  const own = isRecorded(reached) ? [] : [{ ...reached, key, isGiven: others.length < given.length }];
  return { machines, servers: servers.length > 0 ? servers : before.servers, endpoints: [...own, ...others], reached };
}

/** Returns the endpoints with further ones that the user has named. */
export function withGiven(
  { endpoints = [] }: Pick<Routes, "endpoints">,
  given: readonly Omit<Endpoint, "isGiven">[],
): Endpoint[] {
  const kept = endpoints.filter((old) => !given.some((one) => isSameAddress(one, old)));
  return [...given.map((one) => ({ ...one, isGiven: true })), ...kept];
}
