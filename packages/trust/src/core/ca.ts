import type { KeyId } from "./ids.ts";

/** A CA that machines trust. */
export interface Ca {
  readonly id: KeyId;
  /** PEM. */
  readonly certificate: string;
}

/** The private key of a CA, PKCS #8 in PEM. */
export interface CaKey {
  readonly id: KeyId;
  readonly key: string;
}

/** The certificate of a CA, signed by an earlier one: who trusts only `from` can verify what `to` has signed. */
export interface Link {
  readonly from: Ca;
  readonly to: KeyId;
  /** PEM. */
  readonly certificate: string;
}

export interface CaBundle {
  readonly trusted: readonly Ca[];
  /** The CA that signs certificates. */
  readonly issuing: KeyId;
  readonly links: readonly Link[];
}

/** A new CA that the cluster does not know yet. */
export interface MadeCa extends Ca, CaKey {
  /** Undefined if the CA before it was compromised. */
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

/** Returns the links that lead to a CA, directly or through others. */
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
 * Returns the certificates that a server of the cluster sends after its own. With them, a machine that knows one of the CAs, or only the hash of its
 * key, can verify the server. The cross-signed certificates come first: OpenSSL takes the first issuer that fits, and stops at a self-signed one.
 */
export function chainOf({ trusted, issuing, links }: CaBundle): string {
  const own = trusted.filter(({ id }) => id === issuing);
  const crossSigned = linksTo(links, issuing).toReversed();
  const all = [...crossSigned, ...own, ...crossSigned.map(({ from }) => from)];
  return all.map(({ certificate }) => certificate).join("");
}
