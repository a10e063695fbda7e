// Docker pulls all images before it starts a container, so a database is usually up before the application has loaded, even without `depends_on`.
// Here each machine pulls for itself, and a database can be minutes late. Some applications connect only once, and then run without it.
import type { Definition } from "@keelson/services/definition";
import { FLEET_SECTION } from "@keelson/unit";
import type { ServiceSpec } from "./spec.ts";

/** Returns who can reach a service from outside its project: 0 for nobody, 1 for its own machine, and 2 for others. */
function rankReach(spec: ServiceSpec): number {
  const published = spec.entries("Container", "PublishPort");
  const isLocal = published.every(({ value }) => /^(?:127\.|\[::1\])/.test(value));
  return spec.entries(FLEET_SECTION, "Listen", "Host").length > 0 || !isLocal ? 2 : Math.min(1, published.length);
}

/**
 * Makes the published services of a Compose file depend on its backends: the servers that fewer clients can reach, such as a database. A server is a service
 * whose image declares a port. Services that name their own dependencies are left alone. A deploy waits for a backend only if both are new.
 */
export function startBackendsFirst(
  services: ReadonlyMap<Definition, ServiceSpec>,
  existing: readonly { readonly name: string }[],
): Definition[] {
  const unordered = [...services].filter(([one, spec]) => spec.format === "compose" && one.after.length === 0);
  const reach = new Map(unordered.map(([one, spec]) => [one, rankReach(spec)]));
  const servers = [...reach].filter(([{ runtime, imageConfig }]) => !runtime.isJob && imageConfig?.ports?.length);
  const isNew = (name: string) => !existing.some((one) => one.name === name);
  return Array.from(services.keys(), (one) => {
    const backends = servers.flatMap(([{ name }, rank]) => (rank < (reach.get(one) ?? 0) ? name : []));
    if (backends.length === 0) return one;
    const after = isNew(one.name) ? backends.filter(isNew) : [];
    return { ...one, dependsOn: backends, after, afterStart: after };
  });
}

/** Returns a line for each service that waits for another one although its file does not say so. */
export function explainStartOrder(services: readonly Pick<Definition, "name" | "after" | "dependsOn">[]): string[] {
  const waiting = services.filter(({ after, dependsOn }) => dependsOn !== undefined && after.length > 0);
  return waiting.map(
    ({ name, after }) =>
      `${name}: starts after ${after.join(", ")} this first time, in case it needs a service that is less widely published (to choose the order, add depends_on)`,
  );
}
