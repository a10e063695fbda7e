// The names and routes under which a service is reached.
import { DOMAIN, listContainerNames, listLocalNames, nameHost, type RouteId } from "@keelson/proxy/core";
import type { Runtime, Spec } from "@keelson/service-records/schemas";
import { DEFAULT_PROJECT, listNetworks, nameInProject, serviceName } from "@keelson/service-records/schemas";

export { DEFAULT_RANGE } from "@keelson/service-records/schemas";

/** The part of a service that decides about its names. */
export interface Named {
  readonly runtime: Pick<Runtime, "project" | "network">;
  readonly settings: Pick<Spec["settings"], "aliases" | "localNames" | "networks">;
}

/** Returns the host names of a service, the one to show first. */
export function hostNames(service: string, { runtime: { project }, settings }: Named): string[] {
  const whole = settings.aliases.filter((alias) => serviceName(project, alias) === service);
  const own = [...new Set([...whole, nameInProject(project, service), ...settings.aliases])];
  const inCluster = project === DEFAULT_PROJECT ? own : [service];
  return [
    ...inCluster.map((name) => `${name}.${DOMAIN}`),
    ...own.map((name) => `${name}.${project}.${DOMAIN}`),
    ...inCluster,
  ];
}

/** Returns the names of the form `NAME.PROJECT`, which a service has for everybody who may call it. */
export function listQualifiedNames(service: string, named: Named): string[] {
  return hostNames(service, named)
    .filter((name) => name.endsWith(`.${named.runtime.project}.${DOMAIN}`))
    .map((name) => name.slice(0, -`.${DOMAIN}`.length));
}

/** Returns the names that lead to a replica's own address inside its container. The first one is its default host name. */
export function listOwnNames(
  { name, wanted }: { readonly name: string; readonly wanted: Named },
  index: number,
): string[] {
  const { localNames } = wanted.settings;
  const named = { name, names: hostNames(name, wanted), localNames, networks: listNetworks(wanted) };
  return [...new Set([nameHost(named, index), ...listLocalNames(named), ...listContainerNames(named, index)])];
}

/** Returns the routes of a revision. `port` is that of the replica, and `exposed` that of the name. */
export function routesOf({ ports, network }: Runtime, autoPort = 0): { id: RouteId; port: number; exposed: number }[] {
  const declared = ports.map(({ port, isHttp }, i) => {
    const position = ports.slice(0, i).filter((other) => other.isHttp === isHttp).length;
    return { id: `${isHttp ? "h" : "t"}${position}` as const, port: port || autoPort, exposed: port || 80 };
  });
  return network === "bridge" ? [...declared, { id: "all", port: 0, exposed: 0 }] : declared;
}
