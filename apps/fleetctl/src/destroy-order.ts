import type { ServiceEntity } from "@keelson/services/client";

/**
 * Sorts services so that each comes before all that it needs. The cluster lets a destroyed service wait only for
 * dependents that are being destroyed too, so the requests for those must come first.
 */
export function sortForDestroy<T extends Pick<ServiceEntity, "needs">>(services: readonly T[]): T[] {
  // A service needs everything that its dependencies need, and so has the longer list.
  return services.toSorted((a, b) => (b.needs?.length ?? 0) - (a.needs?.length ?? 0));
}
