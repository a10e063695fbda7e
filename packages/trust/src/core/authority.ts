import type { KeyId } from "./ids.ts";

/** An authority that machines trust. */
export interface Authority {
  readonly id: KeyId;
  /** PEM. */
  readonly certificate: string;
}

/** The private key of an authority, PKCS #8 in PEM. */
export interface AuthorityKey {
  readonly id: KeyId;
  readonly key: string;
}

/** The certificate of an authority, signed by an earlier one: who trusts only `from` can verify what `to` has signed. */
export interface Link {
  readonly from: Authority;
  readonly to: KeyId;
  /** PEM. */
  readonly certificate: string;
}

export interface Authorities {
  readonly trusted: readonly Authority[];
  /** The authority that signs certificates. */
  readonly issuing: KeyId;
  readonly links: readonly Link[];
}

/** A new authority that the cluster does not know yet. */
export interface MadeAuthority extends Authority, AuthorityKey {
  /** Undefined if the authority before it was stolen. */
  readonly link?: Link;
}

/** A certificate of a machine or a user. */
export interface Issued {
  /** PEM. */
  readonly certificate: string;
  readonly issuer: KeyId;
  readonly fromMs: number;
  readonly untilMs: number;
}

/** Returns the links that lead to an authority, directly or through others. */
export function linksTo(links: readonly Link[], id: KeyId): Link[] {
  const reached = new Set([id]);
  const found: Link[] = [];
  // Each link was added after those that lead to its start.
  for (const link of links.toReversed()) {
    if (!reached.has(link.to)) continue;
    reached.add(link.from.id);
    found.unshift(link);
  }
  return found;
}

/**
 * Returns the certificates that a server of the cluster sends after its own. With them, a machine that knows one of the authorities, or only the hash of its
 * key, can verify the server. The cross-signed certificates come first: OpenSSL takes the first issuer that fits, and stops at a self-signed one.
 */
export function chainOf({ trusted, issuing, links }: Authorities): string {
  const own = trusted.filter(({ id }) => id === issuing);
  const crossSigned = linksTo(links, issuing).toReversed();
  const all = [...crossSigned, ...own, ...crossSigned.map(({ from }) => from)];
  return all.map(({ certificate }) => certificate).join("");
}
