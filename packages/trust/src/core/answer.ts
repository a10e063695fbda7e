import type { Revision } from "@keelson/types";
import type { Authorities, Authority, AuthorityKey, Issued } from "./authority.ts";
import type { KeyId } from "./ids.ts";
import { revokedKeys, serversOf } from "./members.ts";
import { type Caller, type Role, whyForbidden } from "./roles.ts";
import type { Address } from "./token.ts";
import type { TrustView } from "./view.ts";

/** Why a voter issues no certificate: the key was revoked; it is unknown, and there is no valid token; the name is taken. */
export type RefusalCode = "revoked" | "unknown" | "name";

/** Answer to a request for a certificate. */
export type Answer =
  | {
      readonly kind: "certificate";
      readonly name: string;
      readonly role: Role;
      readonly issued: Issued;
      readonly authorities: Authorities;
      /** Keys of the authorities, for voters only. */
      readonly authorityKeys: readonly AuthorityKey[];
      readonly revoked: readonly KeyId[];
      readonly servers: readonly Address[];
      /** The cluster's time. */
      readonly nowMs: number;
      /** Revision of the last change of the records from which the answer was made. */
      readonly revision: Revision;
    }
  | { readonly kind: "refused"; readonly code: RefusalCode; readonly message: string }
  /** The voter cannot answer now. Its clock, and the latest time at which the cluster accepted it. */
  | { readonly kind: "unavailable"; readonly message: string; readonly nowMs: number; readonly knownMs: number };

/** What a voter needs to answer: the records as it has read them, and its own keys. */
export interface Issuer {
  readonly view: TrustView;
  readonly authorityKeys: readonly AuthorityKey[];
}

/** Returns the authority that signs, with its key, or undefined if this voter does not have it yet. */
export function signerFor({ view, authorityKeys }: Issuer): (Authority & AuthorityKey) | undefined {
  const authority = view.authorities?.trusted.find(({ id }) => id === view.authorities?.issuing);
  const key = authorityKeys.find(({ id }) => id === authority?.id);
  return authority === undefined || key === undefined ? undefined : { ...authority, ...key };
}

/** Returns the answer to an admitted caller. Only voters receive the keys of the authorities. */
export function grant({ view, authorityKeys }: Issuer, caller: Caller, issued: Issued, nowMs: number): Answer {
  const { trusted = [], issuing = "", links = [] } = view.authorities ?? {};
  return {
    kind: "certificate",
    name: caller.name,
    role: caller.role,
    issued,
    authorities: { trusted, issuing, links },
    authorityKeys: whyForbidden(caller, "authority-key") === undefined ? authorityKeys : [],
    revoked: revokedKeys(view),
    servers: serversOf(view),
    nowMs,
    // Not that of the whole store, which a watch of the records never reaches.
    revision: view.modRevisions.values().reduce((a, b) => Math.max(a, b), 0),
  };
}
