// The cluster sees only the services that a command sends. It cannot know that the rest of their file protects them.
import { listInheritedLists, listShieldedPaths } from "@keelson/services/definition";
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

const COLUMNS = { logins: "users", allowedClients: "networks" } as const;

/**
 * Checks that the cluster already has each list that one of the `sent` services inherits from the other ones, and
 * each restricted path that those take out of its new hosts.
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
  for (const { kind, service, place, from, covers } of listInheritedLists(settings)) {
    if (!sent.includes(service) || sent.includes(from.service)) continue;
    const guard = existing.find(({ name }) => name === from.service);
    // A server of version 0.5.0 reports no lists.
    const isUnknown = guard !== undefined && guard.release === undefined && guard.access === undefined;
    const deployed = guard?.access?.find((row) => row.place === from.place)?.[COLUMNS[kind]];
    if (isUnknown || (deployed !== undefined && covers(deployed))) continue;
    throw new DeployError(
      `${place} of ${service} inherits ${KEY_TABLE[kind].key}= from ${from.service}, but the cluster does not have that list yet. Deploy ${from.service} too, or give ${service} a list of its own`,
    );
  }
  const isServed = (service: string, place: string) => {
    const { endpoints = [] } = existing.find(({ name }) => name === service) ?? {};
    return endpoints.includes(`http://${place}`) || endpoints.includes(`https://${place}`);
  };
  for (const { service, place, outer } of listShieldedPaths(settings)) {
    if (!sent.includes(outer.service) || sent.includes(service)) continue;
    if (isServed(service, place) || isServed(outer.service, outer.place)) continue;
    throw new DeployError(
      `${place} would lead to ${outer.service} without its restrictions, because the cluster does not have that path of ${service} yet. Deploy ${service} too`,
    );
  }
}

/** Reads a copy, because reading edits a specification and adds its problems to it. */
function readSettings({ format, path, result }: ServiceSpec) {
  const { settings } = takeServiceKeys(new ServiceSpec({ format, path, assignments: result }));
  // Without this field, the settings count as those of version 0.5.0, in which paths inherited nothing.
  return { ...settings, withoutLogin: settings.withoutLogin ?? [] };
}
