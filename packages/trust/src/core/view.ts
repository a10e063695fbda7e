import type { Condition, Entry, Snapshot, Write } from "@keelson/coordination";
import type { Revision } from "@keelson/types";
import type { KeyId } from "./ids.ts";
import {
  type CaBundleRecord,
  type KeyRecord,
  parseCaBundle,
  parseKey,
  parseSeen,
  parseTlsMode,
  parseTokenRecord,
  type SeenRecord,
  type TlsMode,
  type TokenRecord,
} from "./records.ts";
import { formatReleased } from "./released.ts";

/** Prefix of all keys of this package in etcd. */
export const TRUST_PREFIX = "/_keelson/trust/";
export const CA_BUNDLE_KEY = `${TRUST_PREFIX}authorities`;
export const TLS_MODE_KEY = `${TRUST_PREFIX}door`;
export const KEYS_PREFIX = `${TRUST_PREFIX}keys/`;
export const TOKENS_PREFIX = `${TRUST_PREFIX}tokens/`;
export const SEEN_PREFIX = `${TRUST_PREFIX}seen/`;

/** All records at one revision. */
export interface TrustView {
  readonly revision: Revision;
  readonly caBundle: CaBundleRecord | undefined;
  readonly tlsMode?: TlsMode | undefined;
  readonly keys: ReadonlyMap<KeyId, KeyRecord>;
  readonly tokens: ReadonlyMap<string, TokenRecord>;
  readonly seen: ReadonlyMap<KeyId, SeenRecord>;
  /** Keys in etcd whose record is damaged or of a later version. Nobody is admitted by them. */
  readonly unreadable: ReadonlySet<string>;
  readonly modRevisions: ReadonlyMap<string, Revision>;
}

/** Reads the records from the entries below {@link TRUST_PREFIX}. */
export function viewOf({ revision, entries }: Snapshot): TrustView {
  const unreadable = new Set<string>();
  const below = <T>(prefix: string, parse: (text: string) => T | undefined): Map<string, T> => {
    const found = new Map<string, T>();
    for (const { key, value } of entries) {
      if (!key.startsWith(prefix)) continue;
      const record = parse(value);
      if (record === undefined) unreadable.add(key);
      else found.set(key.slice(prefix.length), record);
    }
    return found;
  };
  return {
    revision,
    caBundle: below(CA_BUNDLE_KEY, parseCaBundle).get(""),
    tlsMode: below(TLS_MODE_KEY, parseTlsMode).get(""),
    keys: below(KEYS_PREFIX, parseKey),
    tokens: below(TOKENS_PREFIX, parseTokenRecord),
    seen: below(SEEN_PREFIX, parseSeen),
    unreadable,
    modRevisions: new Map(entries.map(({ key, modRevision }: Entry) => [key, modRevision])),
  };
}

/** Returns the condition that a key has not been written since the view. */
export function unchanged(view: TrustView, key: string): Condition {
  return { key, modRevision: view.modRevisions.get(key) ?? 0 };
}

export function put(key: string, record: KeyRecord | TokenRecord | CaBundleRecord | SeenRecord | TlsMode): Write {
  return { type: "put", key, value: formatReleased(record) };
}
