import type { Condition, Transaction, Write } from "@keelson/coordination";
import { TrustError } from "./errors.ts";
import { checkName, type KeyId } from "./ids.ts";
import { whyOtherRole } from "./members.ts";
import type { TokenRecord } from "./records.ts";
import { beginRotation } from "./rotation.ts";
import { CA_BUNDLE_KEY, KEYS_PREFIX, put, TOKENS_PREFIX, type TrustView, unchanged } from "./view.ts";

/** How long an expired token stays, so that its late use can be explained. */
const TOKEN_KEPT_MS = 7 * 86_400_000;
const TOKENS_REMOVED_MAX = 100;

/** Who gives a command, and when. */
export interface Order {
  readonly by: string;
  /** The key with which the command is sent. */
  readonly key?: KeyId | undefined;
  readonly nowMs: number;
}

/** Returns the conditions with which a command fails if the key that sends it is revoked meanwhile. @throws TrustError if it is revoked already */
export function whileNotRevoked(view: TrustView, { by, key }: Order): Condition[] {
  if (key === undefined) return [];
  if (view.keys.get(key)?.revokedMs !== undefined)
    throw new TrustError("ERR_REFUSED", `${by} was removed from the cluster`);
  return [unchanged(view, KEYS_PREFIX + key)];
}

/** Adds a token and removes long expired ones. @throws TrustError */
export function addToken(view: TrustView, id: string, record: TokenRecord, { nowMs }: Order): Transaction {
  if (record.name !== undefined) {
    const conflict = whyOtherRole(view, checkName(record.name), record.role, nowMs);
    if (conflict !== undefined) throw new TrustError("ERR_REFUSED", conflict);
  }
  const old = [...view.tokens].filter(([, { endMs }]) => endMs + TOKEN_KEPT_MS < nowMs).slice(0, TOKENS_REMOVED_MAX);
  const removals = old.map(([expired]): Write => ({ type: "delete", key: TOKENS_PREFIX + expired }));
  return { conditions: [unchanged(view, TOKENS_PREFIX + id)], writes: [put(TOKENS_PREFIX + id, record), ...removals] };
}

/** Begins to rotate the CA. @throws TrustError if that is under way */
export function rotateCa(view: TrustView, order: Order & { readonly isCompromised: boolean }): Transaction {
  const { rotation } = view.caBundle ?? {};
  if (rotation !== undefined && !order.isCompromised) {
    throw new TrustError("ERR_REFUSED", "the CA is being rotated already; osctl trust status shows the progress");
  }
  return beginRotation(view, order);
}

/** Notes that an operator has saved the recovery file of a CA. Returns undefined if that changes nothing. */
export function noteRecoveryFile(view: TrustView, ca: KeyId): Transaction | undefined {
  const { caBundle } = view;
  if (caBundle?.issuing !== ca || caBundle.recovery === ca) return undefined;
  return {
    conditions: [unchanged(view, CA_BUNDLE_KEY)],
    writes: [put(CA_BUNDLE_KEY, { ...caBundle, recovery: ca })],
  };
}

/** Goes back to the CA before the present rotation. @throws TrustError */
export function abortRotation(view: TrustView, { by, nowMs }: Order): Transaction {
  const { caBundle } = view;
  const { rotation } = caBundle ?? {};
  if (caBundle === undefined || rotation === undefined) {
    throw new TrustError("ERR_REFUSED", "the CA is not being rotated");
  }
  if (rotation.isCompromised)
    throw new TrustError("ERR_REFUSED", "the key of the old CA was compromised; there is no way back to it");
  const { rotation: _, ...steady } = caBundle;
  const others = caBundle.trusted.filter(({ id }) => id !== rotation.next);
  const [old] = others;
  // Certificates of the new CA are in use, and have to be replaced before it is dropped.
  const next =
    rotation.phase === "renewing" && old !== undefined
      ? { ...caBundle, issuing: old.id, rotation: { ...rotation, next: old.id, by, sinceMs: nowMs } }
      : { ...steady, trusted: others, links: caBundle.links.filter(({ to }) => to !== rotation.next) };
  return { conditions: [unchanged(view, CA_BUNDLE_KEY)], writes: [put(CA_BUNDLE_KEY, next)] };
}
