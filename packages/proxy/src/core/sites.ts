// Applies the model of access.ts to every host in advance, so that the proxy only has to find the paths that a request could mean.
import { type Access, resolveAccess } from "./access.ts";
import type { HostRule } from "./table.ts";

/** A path of a host at which the route or the access may change. */
export interface SitePlace extends Access {
  readonly prefix: string;
  /** The service that gets the requests for this path. */
  readonly service: string;
  readonly stripPrefixes: readonly string[];
}

export const isRestricted = ({ allowedClients, logins }: Access): boolean => (allowedClients ?? logins) !== undefined;

/** Returns the places of each host, the longest prefix first. A host without a rule for its root also has the places of its wildcard. */
export function listSites(rules: readonly HostRule[]): Map<string, SitePlace[]> {
  const byHost = Map.groupBy(
    rules.toSorted((a, b) => b.prefix.length - a.prefix.length),
    ({ host }) => host,
  );
  const listPlaces = (host: string, own: readonly HostRule[]): SitePlace[] => {
    const wildcard = own.at(-1)?.prefix === "" ? [] : (byHost.get(host.replace(/^[^.]+/, "*")) ?? []);
    const all = [...own, ...wildcard];
    return [...new Map(all.map((rule) => [rule.prefix, rule])).values()]
      .sort((a, b) => b.prefix.length - a.prefix.length)
      .flatMap((rule) => {
        const { prefix } = rule;
        const { service, stripPrefixes = [] } = own.find((one) => `${prefix}/`.startsWith(`${one.prefix}/`)) ?? rule;
        const place = { prefix, service, stripPrefixes, ...resolveAccess(all, { host, prefix }) };
        // No request is routed to the second place with a prefix, but a request can resemble it.
        return rule.shadowed === undefined ? [place] : [place, { prefix, stripPrefixes: [], ...rule.shadowed }];
      });
  };
  return new Map(byHost.entries().map(([host, own]) => [host, listPlaces(host, own)]));
}
