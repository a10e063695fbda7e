// The one model that decides who may reach a path. Passwords and addresses are separate kinds of lists, and of each kind the nearest list applies.
import type { HostRule } from "./table.ts";

export const ACCESS_KINDS = ["logins", "allowedClients"] as const;
export type AccessKind = (typeof ACCESS_KINDS)[number];

/** The lists that a client must pass. A missing list admits everybody. */
export type Access = Pick<HostRule, AccessKind>;
type Place = Pick<HostRule, "host" | "prefix">;

/** Returns the rules that enclose a place, the nearest first. A wildcard counts only if the host has no rule for its root. */
export function listEnclosing<Rule extends Place>(rules: readonly Rule[], { host, prefix }: Place): Rule[] {
  const listOf = (name: string) =>
    rules
      .filter((rule) => rule.host === name && `${prefix}/`.startsWith(`${rule.prefix}/`))
      .sort((a, b) => b.prefix.length - a.prefix.length);
  const own = listOf(host);
  return own.at(-1)?.prefix === "" ? own : [...own, ...listOf(host.replace(/^[^.]+/, "*"))];
}

/** Returns the rule whose list of one kind applies to a place, or undefined if the place needs no such list. */
export function findGuard(rules: readonly HostRule[], place: Place, kind: AccessKind): HostRule | undefined {
  const nearest = listEnclosing(rules, place).find((rule) => rule[kind] !== undefined || rule.lifts?.includes(kind));
  return nearest?.[kind] === undefined ? undefined : nearest;
}

/** Returns the lists that apply to a place. For example, `/admin` with its own passwords still has the address list of its host. */
export function resolveAccess(rules: readonly HostRule[], place: Place): Access {
  return {
    logins: findGuard(rules, place, "logins")?.logins,
    allowedClients: findGuard(rules, place, "allowedClients")?.allowedClients,
  };
}
