import type { Route } from "./survey.ts";

/**
 * Returns routes that win in the same order, whichever is added first. Of two routes with one destination and one
 * metric, the kernel uses the one that it lists first, but systemd-networkd adds them in any order.
 */
export function orderByMetrics(routes: readonly Route[]): Route[] {
  const lastMetrics = new Map<string, number>();
  return routes
    .toSorted((a, b) => (a.metric ?? 0) - (b.metric ?? 0))
    .map((route) => {
      if (route.protocol === "kernel") return route;
      const { dst, metric = 0 } = route;
      const distinct = Math.max(metric, (lastMetrics.get(dst) ?? -1) + 1);
      lastMetrics.set(dst, distinct);
      return distinct === metric ? route : { ...route, metric: distinct };
    });
}

/** Returns a route for each next hop, beginning with the one that carries the most. */
export function splitHops({ nexthops, ...route }: Route): Route[] {
  if (nexthops === undefined) return [route];
  return nexthops.toSorted((a, b) => (b.weight ?? 1) - (a.weight ?? 1)).map((hop) => ({ ...route, ...hop }));
}
