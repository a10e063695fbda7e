// Which paths of a service's code the rules of the ingress lead to.
import { type HostRule, listEnclosing } from "@keelson/proxy/core";

type Place = Pick<HostRule, "host" | "prefix">;

export const isBelow = (inner: string, outer: string): boolean => `${inner}/`.startsWith(`${outer}/`);

/** Returns the rule that passes the requests for a place to the code. A redirect does not. */
export function findServing(rules: readonly HostRule[], place: Place): HostRule | undefined {
  const [rule] = listEnclosing(rules, place);
  return rule?.redirect === undefined ? rule : undefined;
}

export const listServing = (rules: readonly HostRule[]): HostRule[] =>
  rules.filter(({ redirect }) => redirect === undefined);

/** Returns the prefix that the ingress removes from the requests for a place. */
export function findStripped(rules: readonly HostRule[], place: Place): string {
  const prefixes = findServing(rules, place)?.stripPrefixes?.filter((prefix) => isBelow(place.prefix, prefix));
  return prefixes?.toSorted((a, b) => a.length - b.length).at(-1) ?? "";
}

/** Returns the path at which the code sees a place. */
export const findOwnPath = (rules: readonly HostRule[], place: Place): string =>
  place.prefix.slice(findStripped(rules, place).length);

/** Reports whether a rule leads to pages of the code to which none of its earlier rules has led. */
export function revealsPages(earlier: readonly HostRule[], rule: HostRule): boolean {
  const path = findOwnPath([rule], rule);
  return rule.redirect === undefined && !listServing(earlier).some((one) => isBelow(path, findOwnPath(earlier, one)));
}
