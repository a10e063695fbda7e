import { crc32 } from "@keelson/types";
import type { ServiceRecord, Spec } from "./service.ts";
import type { Runtime } from "./settings.ts";

export const DEFAULT_PROJECT = "default";
/** The range of a cluster that has not stored one. */
export const DEFAULT_RANGE = "240.0.0.0/12";
/** Number of the surge replica. */
export const SURGE = 0;

/** Number of the unit in which a job runs. All runs share it, and so its pin, pod and journal. */
export const RUN = 1;

/** The directory of a replica's files and secrets, as a unit file names it. It is in memory. */
export const REPLICA_DIRECTORY = "%t/fleet/files/%n";
/** The variable with the address of a replica's container. */
export const ADDRESS_VARIABLE = "FLEET_ADDRESS";

export const replicaUnit = (service: string, index: number): string => `${service}@${index}.service`;

/** Returns undefined for a name that no replica can have. */
export function parseReplicaUnit(unit: string): { readonly service: string; readonly index: number } | undefined {
  const [, service, index] = /^([^@]+)@(0|[1-9]\d{0,3})\.service$/.exec(unit) ?? [];
  return service === undefined ? undefined : { service, index: Number(index) };
}

/** The longest name of a service or project, and the part of a longer one that is kept. */
const [NAME_LENGTH_MAX, KEPT_LENGTH] = [48, 39];

/** Returns a name as it is, or if it is too long, its beginning and a checksum. */
export function shortenName(name: string): string {
  if (name.length <= NAME_LENGTH_MAX) return name;
  const checksum = crc32(0, new TextEncoder().encode(name)).toString(16).padStart(8, "0");
  return `${name.slice(0, KEPT_LENGTH)}-${checksum}`;
}

const formatPrefix = (project: string): string => (project === DEFAULT_PROJECT ? "" : `${project}-`);

/** Returns the name in the cluster of what a project calls `name`. */
export const serviceName = (project: string, name: string): string => shortenName(formatPrefix(project) + name);

/** Reports whether {@link serviceName} can return a name for a project. */
export const isNameOfProject = (project: string, service: string): boolean =>
  service.startsWith(formatPrefix(project).slice(0, service.length === NAME_LENGTH_MAX ? KEPT_LENGTH : undefined));

/** Returns the name of a service within its project. A service whose name was shortened also has the whole one as an alias. */
export function nameInProject(project: string, service: string): string {
  const prefix = formatPrefix(project);
  return service.startsWith(prefix) ? service.slice(prefix.length).replace(/^[_-]+/, "") : service;
}

/** Returns the CNI network of a project. `rt-resolv` derives the search domain from it. */
export const projectNetwork = (project: string): string => `fleet.${project}`;

/** Returns the specs that may have replicas, the good one first. Their names, hosts and ports all work until a deploy has ended. */
export function specsOf({ good, wanted, isReverted }: ServiceRecord): Spec[] {
  if (good !== undefined) return [good, wanted];
  return isReverted ? [] : [wanted];
}

/** Returns the id of the cluster key under which a content is encrypted. */
export const keyIdOf = (content: string): string => content.slice(0, 8);

/** Returns the ids of the files and secrets of a revision. */
export const contentsOf = ({ files, secrets }: Runtime): string[] =>
  [...files, ...secrets].map(({ content }) => content);
