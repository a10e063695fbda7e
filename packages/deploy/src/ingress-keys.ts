// The keys of a service that tell the ingress what to do with its requests. Each value may begin with one of the service's hosts.
import { isIP } from "node:net";
import { type Definition, LIST_MAX, REDIRECT_STATUSES, SYNTAX } from "@keelson/services/definition";
import { FLEET_SECTION } from "@keelson/unit";
import type { Reader } from "./key-readers.ts";
import { type Parser, parseHost } from "./key-values.ts";

type Settings = Definition["settings"];
type Scope = Settings["hosts"][number];

/** Reads a key with the syntax `[HOST[/PREFIX]] ITEM...`. The message does not quote the value, which might contain a password. */
function readScoped<Item>(expected: string, parser: Parser<Item>): Reader<(Item & { scope?: Scope })[] | undefined> {
  return (spec, entries) => {
    const items = entries.flatMap((entry) => {
      const words = entry.value.match(/[^\s,]+/g) ?? [];
      const [first = ""] = words;
      // A mistyped address is not a host name.
      const scope =
        words.length > 1 && parser(first) === undefined && /^[^/]*[a-z]/i.test(first) ? parseHost(first) : undefined;
      const parsed = words.slice(scope === undefined ? 0 : 1).map(parser);
      if (parsed.length === 0 || parsed.includes(undefined))
        spec.refuseAt(entry, `${entry.key}= needs ${expected}, optionally after one of the service's hosts`);
      return parsed.flatMap((item) => (item === undefined ? [] : { ...item, scope }));
    });
    const last = entries.at(-1);
    if (last !== undefined && items.length > LIST_MAX)
      spec.refuseAt(last, `${last.key}= can have at most ${LIST_MAX} entries`);
    return items.length === 0 ? undefined : items;
  };
}

/** An empty value resets a list, which a drop-in may intend. It is also what a template makes of a missing variable. */
function warnIfEmptied<T>(key: string, read: Reader<T>): Reader<T> {
  return (spec, entries) => {
    const reset = spec.entries(FLEET_SECTION, key).findLast(({ value }) => value === "");
    if (reset !== undefined && entries.length === 0) spec.warnOfRisk(reset, "is empty, so it keeps nobody out");
    return read(spec, entries);
  };
}

export const readStripPrefixes = readScoped("a path such as /api", (text) => {
  const prefix = text.replace(/\/$/, "");
  return prefix !== "" && SYNTAX.prefix.test(prefix) ? { prefix } : undefined;
});

/** Returns the host and the path in a value such as `shop.example/hooks off`. */
function parseWithoutLogin({ value }: { readonly value: string }): Scope | undefined {
  const [, place] = /^\s*(\S+)\s+off\s*$/.exec(value) ?? [];
  return place === undefined ? undefined : parseHost(place);
}

const readUsers = readScoped(
  "USER:HASH as `htpasswd -nB USER` prints it (bcrypt with a cost of at most 12, MD5 or SHA)",
  (text) => {
    // Other keys need two dollar signs, so both spellings are accepted.
    const [, user = "", hash = ""] = /^([^:]*):(.*)$/.exec(text.replaceAll("$$", "$")) ?? [];
    return SYNTAX.user.test(user) && SYNTAX.hash.test(hash) ? { user, hash } : undefined;
  },
);

export const readLogins = warnIfEmptied("BasicAuth", (spec, entries) =>
  readUsers(
    spec,
    entries.filter((entry) => parseWithoutLogin(entry) === undefined),
  ),
);

export const readWithoutLogin: Reader<Settings["withoutLogin"]> = (_, entries) => {
  const places = entries.flatMap((entry) => parseWithoutLogin(entry) ?? []);
  return places.length === 0 ? undefined : places;
};

export const readAllowedClients = warnIfEmptied(
  "AllowIP",
  readScoped("addresses or networks, such as 192.0.2.0/24", (network) => {
    const [address = "", length = "0"] = network.split("/");
    const isValid =
      isIP(address) !== 0 && Number(length) <= (isIP(address) === 4 ? 32 : 128) && SYNTAX.subnet.test(network);
    return isValid ? { network } : undefined;
  }),
);

export const readRedirects: Reader<Settings["redirects"]> = (spec, entries) => {
  const redirects = entries.flatMap((entry) => {
    const [from = "", url = "", code = "308", ...rest] = entry.value.trim().split(/\s+/);
    const [scope, status] = [parseHost(from), REDIRECT_STATUSES.find((one) => String(one) === code)];
    const to = URL.parse(url)?.href.replace(/\/$/, "") ?? "";
    if (scope === undefined || status === undefined || !SYNTAX.url.test(to) || rest.length > 0)
      return (
        spec.refuse(entry, "is not HOST[/PREFIX] URL [STATUS], such as www.example.com https://example.com 301") ?? []
      );
    return { scope, to, status };
  });
  return redirects.length === 0 ? undefined : redirects;
};

/** Adds the hosts that only `Redirect=` names. They need a certificate too, and no other service may have them. */
export function addRedirectedHosts(settings: Settings): Settings {
  const all = [...settings.hosts, ...(settings.redirects ?? []).map(({ scope }) => scope)];
  return { ...settings, hosts: [...new Map(all.map((rule) => [rule.host + rule.prefix, rule])).values()] };
}
