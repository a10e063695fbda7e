// A deploy that replaces a list also changes the paths that inherit it. If the old and the new list have nobody in
// common, a service that the deploy leaves out would either keep a revoked visitor or gain a stranger.

import { type Access, type HostRule, resolveAccess } from "@keelson/proxy/core";
import { ServiceError } from "@keelson/service-records/schemas";
import { admitsNobody, isWider } from "../traffic/core/access/access-lists.ts";
import { formatPlace, isSamePlace } from "../traffic/core/host-settings.ts";
import type { NextState } from "./next-state.ts";
import { listFinalRules } from "./openings.ts";

export const isLeftOut = ({ consent }: NextState, service: string): boolean =>
  consent.together?.some(({ name }) => name === service) !== true;

/** A user with a new password is still the same user. */
function admitsStrangers(after: Access, before: Access): boolean {
  const users = before.logins?.map(({ user }) => user);
  const hasNewUser = users !== undefined && after.logins?.some(({ user }) => !users.includes(user)) === true;
  return hasNewUser || isWider(after, before, "allowedClients");
}

/** Refuses a deploy after which such a service admits other visitors. `before` are the wanted rules. @throws ServiceError */
export function checkLeftOut(next: NextState, before: readonly HostRule[]): void {
  const orphans = next.listOrphans();
  const staying = next.list().filter((record) => !orphans.includes(record));
  const after = listFinalRules(next.view, staying);
  for (const rule of after.filter(({ service }) => isLeftOut(next, service))) {
    if (!before.some((one) => one.service === rule.service && isSamePlace(one, rule))) continue;
    const earlier = resolveAccess(before, rule);
    if (admitsNobody(earlier) || !admitsStrangers(resolveAccess(after, rule), earlier)) continue;
    throw new ServiceError(
      `${rule.service} would admit other visitors at ${formatPlace(rule)}, because it inherits a list that this deploy replaces. Deploy it in the same command, or first give it a list of its own`,
    );
  }
}
