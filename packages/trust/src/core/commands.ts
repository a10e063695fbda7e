import type { Condition, Transaction, Write } from "@keelson/coordination";
import { beginChange } from "./change.ts";
import { TrustError } from "./errors.ts";
import { checkName, type KeyId } from "./ids.ts";
import { whyOtherRole } from "./members.ts";
import type { TokenRecord } from "./records.ts";
import { AUTHORITIES_KEY, KEYS_PREFIX, put, TOKENS_PREFIX, type TrustView, unchanged } from "./view.ts";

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

/** Begins to replace the authority. @throws TrustError if that is under way */
export function replaceAuthority(view: TrustView, order: Order & { readonly isStolen: boolean }): Transaction {
  const { change } = view.authorities ?? {};
  if (change !== undefined && !order.isStolen) {
    throw new TrustError(
      "ERR_REFUSED",
      "the authority is being replaced already; osctl trust status shows the progress",
    );
  }
  return beginChange(view, order);
}

/** Notes that an operator has saved the recovery file of a CA. Returns undefined if that changes nothing. */
export function noteRecoveryFile(view: TrustView, authority: KeyId): Transaction | undefined {
  const { authorities } = view;
  if (authorities?.issuing !== authority || authorities.recovery === authority) return undefined;
  return {
    conditions: [unchanged(view, AUTHORITIES_KEY)],
    writes: [put(AUTHORITIES_KEY, { ...authorities, recovery: authority })],
  };
}

/** Goes back to the authority before the present replacement. @throws TrustError */
export function abortReplacement(view: TrustView, { by, nowMs }: Order): Transaction {
  const { authorities } = view;
  const { change } = authorities ?? {};
  if (authorities === undefined || change === undefined) {
    throw new TrustError("ERR_REFUSED", "the authority is not being replaced");
  }
  if (change.isStolen)
    throw new TrustError("ERR_REFUSED", "the key of the old authority was stolen; there is no way back to it");
  const { change: _, ...steady } = authorities;
  const others = authorities.trusted.filter(({ id }) => id !== change.next);
  const [old] = others;
  // Certificates of the new authority are in use, and have to be replaced before it is dropped.
  const next =
    change.phase === "renewing" && old !== undefined
      ? { ...authorities, issuing: old.id, change: { ...change, next: old.id, by, sinceMs: nowMs } }
      : { ...steady, trusted: others, links: authorities.links.filter(({ to }) => to !== change.next) };
  return { conditions: [unchanged(view, AUTHORITIES_KEY)], writes: [put(AUTHORITIES_KEY, next)] };
}
