import type { Revision } from "@keelson/types";
import type { Ca, CaBundle, CaKey, Issued } from "./ca.ts";
import type { KeyId } from "./ids.ts";
import { revokedKeys, serversOf } from "./members.ts";
import { type Caller, type Role, whyForbidden } from "./roles.ts";
import type { Address } from "./token.ts";
import type { TrustView } from "./view.ts";

/** Why a server issues no certificate: the key was revoked; it is unknown, and there is no valid token; the name is taken. */
export type RefusalCode = "revoked" | "unknown" | "name";

/** Answer to a request for a certificate. */
export type Answer =
  | {
      readonly kind: "certificate";
      readonly name: string;
      readonly role: Role;
      readonly issued: Issued;
      readonly caBundle: CaBundle;
      /** Keys of the CAs, for servers only. */
      readonly caKeys: readonly CaKey[];
      readonly revoked: readonly KeyId[];
      readonly servers: readonly Address[];
      /** The cluster's time. */
      readonly nowMs: number;
      /** Revision of the last change of the records from which the answer was made. */
      readonly revision: Revision;
    }
  | { readonly kind: "refused"; readonly code: RefusalCode; readonly message: string }
  /** The server cannot answer now. Its clock, and the latest time at which the cluster accepted it. */
  | { readonly kind: "unavailable"; readonly message: string; readonly nowMs: number; readonly knownMs: number };

/** What a server needs to answer: the records as it has read them, and its own keys. */
export interface Issuer {
  readonly view: TrustView;
  readonly caKeys: readonly CaKey[];
}

/** Returns the CA that signs, with its key, or undefined if this server does not have it yet. */
export function signerFor({ view, caKeys }: Issuer): (Ca & CaKey) | undefined {
  const ca = view.caBundle?.trusted.find(({ id }) => id === view.caBundle?.issuing);
  const key = caKeys.find(({ id }) => id === ca?.id);
  return ca === undefined || key === undefined ? undefined : { ...ca, ...key };
}

/** Returns the answer to an admitted caller. Only servers receive the keys of the CAs. */
export function grant({ view, caKeys }: Issuer, caller: Caller, issued: Issued, nowMs: number): Answer {
  const { trusted = [], issuing = "", links = [] } = view.caBundle ?? {};
  return {
    kind: "certificate",
    name: caller.name,
    role: caller.role,
    issued,
    caBundle: { trusted, issuing, links },
    caKeys: whyForbidden(caller, "ca-key") === undefined ? caKeys : [],
    revoked: revokedKeys(view),
    servers: serversOf(view),
    nowMs,
    // Not that of the whole store, which a watch of the records never reaches.
    revision: view.modRevisions.values().reduce((a, b) => Math.max(a, b), 0),
  };
}
