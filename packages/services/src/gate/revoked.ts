// Several services can take one list from a variable, a YAML anchor or a middleware of Traefik. A user who removes a
// visitor there and deploys only one of them would believe that the visitor is out.

import { ServiceError, type Settings } from "@keelson/service-records/schemas";
import { isLive, type NextState } from "./next-state.ts";

type Lists = Pick<Settings, "logins" | "allowedClients">;

/** Returns a description of each entry, by a key that differs for each password. */
function listEntries({ logins = [], allowedClients = [] }: Lists): Map<string, string> {
  const entries = new Map<string, string>();
  for (const { user, hash } of logins) entries.set(`${user}:${hash}`, `the earlier login of ${user}`);
  for (const { network } of allowedClients) entries.set(network, network);
  return entries;
}

/** Returns the entries that a deployed service has, and that its file no longer lists. */
function listRemoved({ view }: NextState, name: string, ofFile: Lists): [key: string, description: string][] {
  const record = view.listedService(name);
  const kept = listEntries(ofFile);
  return isLive(record) ? [...listEntries(record.wanted.settings)].filter(([key]) => !kept.has(key)) : [];
}

/** Refuses a deploy that removes a visitor from only some of the services that its file removes them from. @throws ServiceError */
export function checkRevoked(next: NextState): void {
  for (const { name, runtime, settings } of next.proposals.values()) {
    const revoked = new Map(listRemoved(next, name, settings));
    for (const other of next.consent.unsent ?? []) {
      if (next.find(other.name)?.wanted.runtime.project !== runtime.project) continue;
      const [, left] = listRemoved(next, other.name, other).find(([key]) => revoked.has(key)) ?? [];
      if (left !== undefined)
        throw new ServiceError(
          `${other.name} would still accept ${left}, although your file removes that from both ${name} and ${other.name}. Deploy them in the same command`,
        );
    }
  }
}
