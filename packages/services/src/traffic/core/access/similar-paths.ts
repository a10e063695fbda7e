// Within one service, the proxy also applies the lists of /api to /api-keys, until that path gets a rule of its own. So
// a rule that the user has not written must have those lists itself.
import { type Access, type HostRule, listEnclosing, resolveAccess } from "@keelson/proxy/core";
import type { Place } from "../host-settings.ts";
import { admitBoth } from "./access-lists.ts";

/** Reports whether a path begins like another one without being below it, as /api-keys and /api. */
export const resembles = (place: Place, other: Place): boolean =>
  place.host === other.host && place.prefix.startsWith(other.prefix) && listEnclosing([other], place).length === 0;

/** Like `resolveAccess`, with the lists that a place gets from the paths that it resembles. */
export function resolveWithSimilar(rules: readonly HostRule[], place: Place): Access {
  const [owner] = listEnclosing(rules, place);
  let access = resolveAccess(rules, place);
  if (owner === undefined) return access;
  for (const rule of rules) {
    const isSimilar = rule.service === owner.service && resembles(place, rule) && !owner.prefix.startsWith(rule.prefix);
    if (isSimilar) access = admitBoth(access, resolveAccess(rules, rule));
  }
  return access;
}
