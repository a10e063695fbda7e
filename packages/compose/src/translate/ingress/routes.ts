// Turns the routes of another proxy into the places of the ingress, and refuses them if the ingress would admit more.
//
// The other proxy picks the matching route with the highest priority, separately for each listener. The ingress picks the longest prefix of whole
// path segments, for HTTP and HTTPS alike. The paths in a host's routes divide all paths into a few classes, so one sample of each class shows
// whether the two agree.
import type { Node } from "../../node.ts";
import type { Output } from "../output.ts";
import { GUARD_KEYS, type Guard, intersect, isAsStrict, type List } from "./guard.ts";
import { hasGap } from "./labels.ts";

/** The requests that one alternative of a rule matches. */
export interface Match {
  /** Default: every host. */
  readonly host?: string;
  /** The text with which the path begins, which need not end at a slash. Default: every path. */
  readonly path?: string;
  /** Whether longer paths do not match. */
  readonly isExact?: boolean;
  /** Whether the rule has further conditions, so that it may match fewer requests. */
  readonly isPartial?: boolean;
}

export interface Route extends Match {
  readonly node: Node;
  /** Routes compete only with those of the same listener. */
  readonly listener: string;
  readonly priority: number;
  /** `nowhere` serves no content, as with a redirect to HTTPS. `elsewhere` is something that is not deployed, such as Traefik's dashboard. */
  readonly target: Output | "nowhere" | "elsewhere";
  readonly guard: Guard;
  readonly stripPrefixes?: List;
  /** Values of `Redirect=`. */
  readonly redirects?: readonly List[];
}

/** A `Host=` of a service. */
export interface Place {
  readonly host: string;
  readonly prefix: string;
  readonly out: Output;
  readonly guard: Guard;
  /** The route that provides everything but the guard. */
  readonly route: Route;
}

/** Returns how the other proxy's users write a path together with everything below it. */
type Spell = (prefix: string) => string;

const OPEN = { BasicAuth: "off", AllowIP: "0.0.0.0/0 ::/0" };
/** Stands for any text that no route names. */
const OTHER = "…";

const prefixOf = ({ path = "" }: Match): string => path.replace(/\/$/, "");
const isBelow = (path: string, prefix: string): boolean => `${path}/`.startsWith(`${prefix}/`);
const locate = ({ node: { origin } }: Route): string => `${origin.key} (${origin.path}:${origin.line})`;

function findNearest(places: readonly Place[], path: string): Place | undefined {
  return places.filter(({ prefix }) => isBelow(path, prefix)).sort((a, b) => b.prefix.length - a.prefix.length)[0];
}

/** Adds the keys of [X-Fleet] for the routes of a whole project, and returns their places. */
export function translateRoutes(routes: readonly Route[], spell: Spell): Place[] {
  const hosts = new Set(routes.flatMap(({ host }) => host ?? []));
  return [...hosts].flatMap((host) => {
    const own = routes.filter((route) => route.host === host);
    const places = [...Map.groupBy(own, prefixOf)].flatMap(([prefix, same]) => mergeRoutes(host, prefix, same) ?? []);
    const candidates = [...own, ...routes.filter((route) => route.host === undefined)];
    const samples = [...new Set(candidates.map(prefixOf))].flatMap((prefix) =>
      prefix === "" ? [`/${OTHER}`, "/"] : [`${prefix}/${OTHER}`, `${prefix}/`, prefix, prefix + OTHER],
    );
    // One message for a host is enough, since the others usually have the same cause.
    samples.every((path) => checkPath(path, places, candidates, spell));
    for (const place of places) addKeys(place, places);
    return places;
  });
}

/** HTTP and HTTPS often have separate routes. The ingress has one rule for both, which gets the restrictions of both. */
function mergeRoutes(host: string, prefix: string, routes: readonly Route[]): Place | undefined {
  const weigh = ({ stripPrefixes, redirects = [] }: Route) => redirects.length + (stripPrefixes === undefined ? 0 : 1);
  const served = routes.filter(({ target }) => typeof target !== "string").sort((a, b) => weigh(b) - weigh(a));
  const [route] = served;
  if (route === undefined || typeof route.target === "string") return undefined;
  const guard = intersect(routes.flatMap((one) => (one.target === "elsewhere" ? [] : one.guard)));
  for (const key of GUARD_KEYS)
    if (guard[key]?.items.length === 0 && !hasGap(guard[key].node))
      guard[key].node.refuse(
        `has nothing in common with another list for ${host}${prefix}, and the ingress applies both: give them the same items`,
      );
  for (const other of served) {
    if (other.target !== route.target)
      other.node.refuse(
        `sends ${host}${prefix} to another service than ${locate(route)}: give each service its own host or path`,
      );
    else if (!isAsStrict(other.guard, guard))
      other.node.warn(`also gets the restrictions of the other routers and entry points for ${host}${prefix}`);
  }
  return { host, prefix, out: route.target, guard, route };
}

/** Returns the routes that may get a request. If priorities are equal, the proxy may choose any of them. */
function listWinners(path: string, routes: readonly Route[]): Route[] {
  const matching = routes.filter(({ path: own = "", isExact }) => (isExact ? path === own : path.startsWith(own)));
  return matching.filter(
    ({ listener, priority }) =>
      !matching.some((other) => other.listener === listener && !other.isPartial && other.priority > priority),
  );
}

/** Reports whether the ingress admits only those requests for a path that the other proxy admits. Otherwise it refuses a rule. */
function checkPath(path: string, places: readonly Place[], routes: readonly Route[], spell: Spell): boolean {
  const place = findNearest(places, path);
  if (place === undefined) return true;
  const winners = listWinners(path, routes);
  const url = place.host + path;
  // Within one service, the ingress applies the lists of /admin to /administrator, too.
  const similar = places.filter(
    ({ out, prefix }) => out === place.out && path.startsWith(prefix) && prefix.length > place.prefix.length,
  );
  const guard = intersect([place.guard, ...similar.map((other) => other.guard)]);
  const foreign = winners.find(({ target }) => target === "elsewhere");
  if (foreign !== undefined) {
    foreign.node.refuse(
      `is not translated, but keeps ${url} from ${place.out.name}, which the ingress would send there: remove this router, or give it its own host`,
    );
    return false;
  }
  const stricter = winners.find((winner) => !isAsStrict(guard, winner.guard));
  const served = winners.filter(({ target }) => target !== "nowhere");
  // Such a path goes to another service than before, but under the rule that the user wrote for that service.
  const isNeighbour = (winner: Route) => !isBelow(path, prefixOf(winner)) || place.route.path === `${path}/`;
  const rivals = served.filter((winner) => winner.target !== place.out && !isNeighbour(winner));
  if (stricter === undefined && served.some(({ listener }) => rivals.every((other) => other.listener !== listener)))
    return true;
  if (stricter !== undefined && !isBelow(path, prefixOf(stricter))) {
    stricter.node.refuse(
      `also restricts ${url}, which the ingress sends to ${place.out.name} without that restriction. To match only whole path segments, write ${spell(prefixOf(stricter))}`,
    );
    return false;
  }
  const { route, prefix } = place;
  const rival = stricter ?? rivals[0] ?? winners[0];
  const wider = `in the ingress, which matches a path together with everything below it. To accept that, write PathPrefix(\`${prefix || "/"}\`)`;
  if (rival === undefined || listWinners(path, [route]).length === 0)
    route.node.refuse(`would also open ${url} ${wider}`);
  else if (rival.listener === route.listener)
    route.node.refuse(
      `loses ${url} to ${locate(rival)}, but in the ingress the longest path wins: give the router with the longer path the higher priority, or remove it`,
    );
  else
    route.node.refuse(
      `differs for ${url} from ${locate(rival)}, but the ingress has one rule for HTTP and HTTPS: give both routers the same entry points and tls`,
    );
  return false;
}

function addKeys({ host, prefix, out, guard, route }: Place, places: readonly Place[]): void {
  const add = (key: string, { items, node }: List) =>
    out.add("X-Fleet", key, [host + prefix, ...items].join(" "), node);
  add("Host", { items: [], node: route.node });
  if (route.stripPrefixes !== undefined) add("StripPrefix", route.stripPrefixes);
  const outer = findNearest(
    places.filter((other) => other.prefix !== prefix),
    prefix,
  );
  for (const key of GUARD_KEYS) {
    const list = guard[key];
    if (list !== undefined) add(key, list);
    // A path inherits the lists around it in the ingress, but not in the other proxy. A list in x-fleet is meant to stay.
    else if (outer?.guard[key] !== undefined && out.service.peek("x-fleet")?.peek(key) === undefined)
      add(key, { items: [OPEN[key]], node: route.node });
  }
  for (const { items, node } of route.redirects ?? [])
    for (const item of items) out.add("X-Fleet", "Redirect", item, node);
}

/** Warns that the services of some places are published without whatever a proxy that we cannot read may add. */
export function warnOfUnseenProxy(places: readonly Place[], reason: string): void {
  for (const [out, own] of Map.groupBy(places, (place) => place.out))
    own[0]?.route.node.warnOfRisk(
      `PUBLISHES ${own.map(({ host, prefix }) => host + prefix).join(", ")} WITHOUT THE PROXY'S OWN RESTRICTIONS, because ${reason}. If the proxy has passwords or address lists, or is not public, add BasicAuth or AllowIP to the x-fleet of ${out.name}. To confirm the host instead, write Host there`,
    );
}
