// A move is a host, a path, a port or an alias that a deploy takes from one service for another. gate/moves.ts notes
// it.
import { LIST_MAX, type Move, type ServiceRecord, type Spec } from "@keelson/service-records/schemas";
import { routesOf } from "../../core/names.ts";

/** These return the subject of a move, which is also how messages name it. */
export const nameHost = ({ host, prefix }: { host: string; prefix: string }): string => `the host ${host}${prefix}`;
export const namePort = ({ port }: { port: number }): string => `port ${port}`;

/** Reports whether a spec asks for what a move brings. */
export function isAskedFor({ settings }: Spec, { subject, alias }: Move): boolean {
  if (alias !== undefined) return settings.aliases.includes(alias);
  return [...settings.hosts.map(nameHost), ...settings.listeners.map(namePort)].includes(subject);
}

/** Returns what the last deploy of a service has taken from others, or is going to. */
export const listMoves = ({ wanted }: ServiceRecord): Move[] =>
  wanted.amendments?.moves?.filter((move) => isAskedFor(wanted, move)) ?? [];

/** Returns the moves that wait for the rollout of a service. */
export const listOpenMoves = (record: ServiceRecord): Move[] =>
  listMoves(record).filter((move) => record.good === undefined || !isAskedFor(record.good, move));

/** Reports whether the code of a spec has the port that a moved host or port leads to. */
export function canServe({ runtime, settings }: Spec, { host, listener }: Move): boolean {
  const routes = routesOf(runtime);
  if (host !== undefined) return routes.some(({ id }) => id === "h0") && settings.hosts.length < LIST_MAX;
  return listener === undefined || routes.some(({ id, exposed }) => id === "all" || exposed === listener.target);
}
