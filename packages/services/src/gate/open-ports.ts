// A port is open either at the proxies, as a listener, or on the machine of a replica, as a published port. The gate
// cannot turn one into the other. But visitors see no difference, so these functions treat both alike.
import type { ServiceView } from "@keelson/service-records/core";
import type { PublishedPort, Runtime, Settings, Spec } from "@keelson/service-records/schemas";
import { routesOf } from "../core/names.ts";
import { readPublished } from "../core/older-versions.ts";

export interface OpenPort {
  /** The port that visitors use, such as `8000` or `53/udp`. */
  readonly port: string;
  /** The port of the container, in the same form. Older versions have not recorded it for every published port. */
  readonly target?: string | undefined;
  /** Whether fewer visitors may pass it than an ordinary port: it has its own address, or lists. */
  readonly isRestricted?: boolean;
}

export function combinePorts(listeners: Settings["listeners"], published: readonly PublishedPort[] = []): OpenPort[] {
  const ofProxies = listeners.map(({ port, target }) => ({ port: String(port), target: String(target) }));
  const ofMachines = published.map(({ port, target }) => ({
    port: port.replace(/.*:/, "").replace("/tcp", ""),
    target: target?.replace("-tcp", "").replace("-", "/"),
    ...(port.includes(":") && { isRestricted: true }),
  }));
  return [...ofProxies, ...ofMachines];
}

export const listOpenPorts = (view: ServiceView, name: string, spec: Spec): OpenPort[] =>
  combinePorts(spec.settings.listeners, readPublished(view, name, spec));

/** Like `listOpenPorts`, with the port that the hosts lead to. */
export function listTargets(view: ServiceView, name: string, spec: Spec): OpenPort[] {
  const http = routesOf(spec.runtime).find(({ id }) => id === "h0");
  const ofHosts =
    http === undefined || spec.settings.hosts.length === 0
      ? []
      : [{ port: "80", target: String(http.exposed), isRestricted: true }];
  return [...listOpenPorts(view, name, spec), ...ofHosts];
}

export const hasPort = (ports: readonly OpenPort[], { port }: OpenPort): boolean =>
  ports.some((one) => one.port === port);

export const hasTarget = (ports: readonly OpenPort[], { target }: OpenPort): boolean =>
  target !== undefined && ports.some((one) => one.target === target);

export const losesPort = (one: OpenPort, before: readonly OpenPort[], after: readonly OpenPort[]): boolean =>
  hasPort(before, one) && !hasPort(after, one);

export const losesTarget = (one: OpenPort, before: readonly OpenPort[], after: readonly OpenPort[]): boolean =>
  hasTarget(before, one) && !hasTarget(after, one);

export const listDeclaredPorts = (runtime: Runtime): string[] =>
  routesOf(runtime).map(({ exposed }) => String(exposed));

/**
 * A deploy may have pointed a port away from a port that the container still has. Nobody knows whether that was meant
 * to hide it or was a mistake. Returns one of the `earlier` ports that would lead there again.
 */
export function findHiddenTarget(
  earlier: readonly OpenPort[],
  present: readonly OpenPort[],
  declared: readonly string[],
): OpenPort | undefined {
  const known = present.filter(({ target }) => target !== undefined);
  // Another way to the target counts only if everybody can use it.
  const listWays = (one: OpenPort) => known.filter(({ port, isRestricted }) => port === one.port || !isRestricted);
  const isHidden = (one: OpenPort) => declared.some((port) => port === one.target) && !hasTarget(listWays(one), one);
  return earlier.find((one) => hasPort(known, one) && isHidden(one));
}

type NetworkMode = Pick<Runtime, "network"> & Pick<Spec, "joinsNetwork">;

export const readNetworkMode = ({ runtime, joinsNetwork }: Spec): NetworkMode => ({
  network: runtime.network,
  joinsNetwork,
});

/** Says what an earlier spec would regain if its network mode is wider than the present ones. */
export function describeWiderNetwork(earlier: Spec, present: readonly NetworkMode[]): string | undefined {
  const { network } = earlier.runtime;
  const modes = new Set(present.map((mode) => mode.network));
  if (earlier.joinsNetwork === true && present.every(({ joinsNetwork }) => joinsNetwork === false))
    return "have a network again";
  if (modes.has(network)) return undefined;
  if (network === "host") return "use the network of its machine again, which opens all of its ports";
  const isCutOff = modes.size === 1 && modes.has("none");
  return isCutOff ? "have a network again" : undefined;
}

/** A container in the network of its machine is reachable at ports that its file need not name. */
export const hasUnknownPorts = ({ runtime }: Spec): boolean =>
  runtime.isContainer && runtime.network === "host" && runtime.ports.length === 0;

/** Like `hasUnknownPorts`, but also for a container that answers at the ports of another one. */
export const hasHiddenWays = (spec: Spec): boolean =>
  spec.runtime.isJob !== true && (hasUnknownPorts(spec) || spec.joinsNetwork === true);
