// The cluster sees only the services that a command sends. It cannot know that the rest of their file protects them.
import { type DeployedPlace, listGaps } from "@keelson/services/definition";
import { DeployError } from "./host.ts";
import { KEY_TABLE } from "./key-table.ts";
import { takeServiceKeys } from "./service-keys.ts";
import { ServiceSpec } from "./spec.ts";

/** What the cluster reports about the lists of a service. */
export interface DeployedLists {
  readonly name: string;
  readonly release?: number;
  readonly access?: readonly AccessRow[];
  /** Its hosts are among them, as URLs. */
  readonly endpoints?: readonly string[];
}

interface AccessRow {
  readonly place: string;
  readonly users?: readonly string[];
  readonly networks?: readonly string[];
}

/**
 * Checks that the `sent` services admit nobody whom the whole file refuses. They may inherit a list from the other
 * services, or leave a restricted path to one of them.
 *
 * @param specs all services of the file, by their names in the cluster
 * @throws DeployError
 */
export function checkInheritedLists(
  specs: ReadonlyMap<string, ServiceSpec>,
  sent: readonly string[],
  existing: readonly DeployedLists[],
): void {
  const settings = new Map(Array.from(specs, ([name, spec]) => [name, readSettings(spec)]));
  for (const { service, place, kind, isOwn, missing } of listGaps(settings, sent, existing.flatMap(listPlaces))) {
    if (!isOwn)
      throw new DeployError(
        `${place} would lead to ${service} without its restrictions, because the cluster does not have that path of ${missing} yet. Deploy ${missing} too`,
      );
    const guard = existing.find(({ name }) => name === missing);
    // A server of version 0.5.0 reports no lists.
    if (guard !== undefined && guard.release === undefined && guard.access === undefined) continue;
    throw new DeployError(
      `${place} of ${service} inherits ${KEY_TABLE[kind].key}= from ${missing}, but the cluster does not have that list there yet. Deploy ${missing} too, or give ${service} a list of its own`,
    );
  }
}

/**
 * Checks that a deploy opens no restricted path that a service of an inactive profile is meant to protect. A path that
 * the cluster does not restrict now is not checked, since such a service may never be deployed there.
 *
 * @param active the services of the active profiles, by their names in the cluster
 * @throws DeployError
 */
export function checkInactiveLists(
  active: ReadonlyMap<string, ServiceSpec>,
  inactive: ReadonlyMap<string, ServiceSpec>,
  sent: readonly string[],
  existing: readonly DeployedLists[],
): void {
  const settings = new Map(Array.from(active, ([name, spec]) => [name, readSettings(spec)]));
  const taken = new Set([...settings.values()].flatMap(listHosts));
  for (const [name, spec] of inactive) {
    const own = readSettings(spec);
    // A service with the same place is an alternative to the active one, for example for development.
    if (!listHosts(own).some((place) => taken.has(place))) settings.set(name, own);
  }
  for (const { service, place, isOpening, missing } of listGaps(settings, sent, existing.flatMap(listPlaces))) {
    if (!isOpening || !inactive.has(missing)) continue;
    throw new DeployError(
      `${place} would lead to ${service} without the restrictions of ${missing}, whose profile is not active. Deploy ${missing} too, with --profile, or remove its list from the file`,
    );
  }
}

const listHosts = ({ hosts }: ReturnType<typeof readSettings>): string[] =>
  hosts.map(({ host, prefix }) => host + prefix);

function listPlaces({ name: service, access = [], endpoints = [] }: DeployedLists): DeployedPlace[] {
  const hosts = endpoints.flatMap((url) => /^https?:\/\/(.*)/.exec(url)?.[1] ?? []);
  const open = hosts.filter((place) => !access.some((row) => row.place === place));
  return [...access, ...open.map((place) => ({ place }))].map((row) => ({ ...row, service }));
}

/** Reads a copy, because reading edits a specification and adds its problems to it. */
export function readSettings({ format, path, result }: ServiceSpec) {
  const { settings } = takeServiceKeys(new ServiceSpec({ format, path, assignments: result }));
  // Without this field, the settings count as those of version 0.5.0, in which paths inherited nothing.
  return { ...settings, withoutLogin: settings.withoutLogin ?? [] };
}
