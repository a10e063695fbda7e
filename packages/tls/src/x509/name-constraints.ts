import { addressText } from "./address-text.ts";
import { type DerElement, DerError, elementsOf } from "./der.ts";
import { type AlternativeNames, asciiOf, NAME_TAG } from "./general-name.ts";

/** Names that a CA may sign for (RFC 5280 section 4.2.1.10). */
export interface NameConstraints {
  readonly permitted: Subtrees;
  readonly excluded: Subtrees;
  /** Whether all constraints are of a kind in {@link Subtrees}. */
  readonly isComplete: boolean;
}

interface Subtrees {
  readonly dns: readonly string[];
  /** Address, then mask: 8 or 32 bytes. */
  readonly ips: readonly Uint8Array[];
  readonly emails: readonly string[];
  readonly uris: readonly string[];
}

const PERMITTED = 0xa0;
const EXCLUDED = 0xa1;
const KNOWN_TAGS: ReadonlySet<number | undefined> = new Set(Object.values(NAME_TAG));

/** @throws DerError */
export function readNameConstraints(content: Uint8Array): NameConstraints {
  const lists = elementsOf(content);
  const namesIn = (tag: number): (DerElement | undefined)[] =>
    lists.filter((list) => list.tag === tag).flatMap((l) => elementsOf(l.content).map((s) => elementsOf(s.content)[0]));
  const [permitted, excluded] = [namesIn(PERMITTED), namesIn(EXCLUDED)];
  return {
    permitted: subtrees(permitted),
    excluded: subtrees(excluded),
    isComplete: [...permitted, ...excluded].every((name) => KNOWN_TAGS.has(name?.tag)),
  };
}

function subtrees(names: readonly (DerElement | undefined)[]): Subtrees {
  const of = (tag: number) => names.flatMap((name) => (name?.tag === tag ? [name.content] : []));
  const ips = of(NAME_TAG.ip);
  if (ips.some((ip) => ip.length !== 8 && ip.length !== 32)) {
    throw new DerError("x509: an IP constraint has no address with a mask");
  }
  const texts = (tag: number) => of(tag).map(asciiOf);
  return { dns: texts(NAME_TAG.dns), ips, emails: texts(NAME_TAG.email), uris: texts(NAME_TAG.uri) };
}

/** Returns the reason why a CA with these constraints must not have signed for one of the names, or undefined. */
export function violation({ permitted, excluded }: NameConstraints, names: AlternativeNames): string | undefined {
  const check = <N, C>(
    kind: string,
    all: readonly N[],
    [inside, outside]: readonly [readonly C[], readonly C[]],
    matches: (name: N, constraint: C, isExcluded: boolean) => boolean,
  ): string | undefined => {
    for (const name of all) {
      const text = typeof name === "string" ? JSON.stringify(name) : addressText(name as Uint8Array);
      if (outside.some((constraint) => matches(name, constraint, true))) return `${kind} ${text} is excluded`;
      if (inside.length > 0 && !inside.some((constraint) => matches(name, constraint, false))) {
        return `${kind} ${text} is not permitted by any constraint`;
      }
    }
    return undefined;
  };
  // It would escape the constraints, since it matches only itself.
  const rooted = names.dns.find((name) => name.endsWith("."));
  if (rooted !== undefined) return `cannot parse dnsName ${JSON.stringify(rooted)}`;
  const hostless = names.uris.find((uri) => hostOf(uri) === "");
  if (hostless !== undefined) return `URI with empty host (${JSON.stringify(hostless)}) cannot be matched`;
  return (
    check("DNS name", names.dns, [permitted.dns, excluded.dns], isInDomain) ??
    check("IP address", names.ips, [permitted.ips, excluded.ips], isInNetwork) ??
    check("email address", names.emails, [permitted.emails, excluded.emails], isMailboxOf) ??
    check("URI", names.uris, [permitted.uris, excluded.uris], isUriOf)
  );
}

/** A constraint that begins with a dot excludes the domain itself. */
function isInDomain(name: string, constraint: string, isExcluded: boolean): boolean {
  const domain = constraint.replace(/^\./, "").toLowerCase();
  const host = name.toLowerCase();
  if (domain === "") return true;
  // A wildcard stands for all names below its domain, and so for an excluded one.
  if (isExcluded && host.startsWith("*.") && domain.endsWith(host.slice(1))) return true;
  return host.endsWith(`.${domain}`) || (host === domain && !constraint.startsWith("."));
}

function isInNetwork(ip: Uint8Array, constraint: Uint8Array): boolean {
  const { length } = ip;
  if (constraint.length !== 2 * length) return false;
  return ip.every((byte, i) => {
    const mask = constraint[length + i] as number;
    return (byte & mask) === ((constraint[i] as number) & mask);
  });
}

/** A constraint is a mailbox, or the domain of many. */
function isMailboxOf(address: string, constraint: string, isExcluded: boolean): boolean {
  const at = address.lastIndexOf("@");
  const [mailbox, domain] = [address.slice(0, at), address.slice(at + 1)];
  if (!constraint.includes("@")) return isInDomain(domain, constraint, isExcluded);
  const wanted = constraint.lastIndexOf("@");
  return mailbox === constraint.slice(0, wanted) && domain.toLowerCase() === constraint.slice(wanted + 1).toLowerCase();
}

function hostOf(uri: string): string {
  return URL.parse(uri)?.hostname ?? "";
}

/** A URI with an address cannot be compared with a constraint: it is excluded, and not permitted. */
function isUriOf(uri: string, constraint: string, isExcluded: boolean): boolean {
  const host = hostOf(uri);
  if (host.startsWith("[") || /^[\d.]+$/.test(host)) return isExcluded;
  return isInDomain(host, constraint, isExcluded);
}
