import { type Transaction, TXN_OPS_MAX, type Write } from "@keelson/coordination/port";
import type { Order } from "./commands.ts";
import { TrustError } from "./errors.ts";
import type { KeyId } from "./ids.ts";
import { liveKeys, revocation, usableTokens } from "./members.ts";
import type { KeyRecord, TokenRecord } from "./records.ts";
import { isMachineRole, type Role } from "./roles.ts";
import { beginRotation } from "./rotation.ts";
import { KEYS_PREFIX, put, TOKENS_PREFIX, type TrustView } from "./view.ts";

/** Maximum number of records in one transaction. The rest of its operations is for the CA. */
const RECORDS_MAX = TXN_OPS_MAX - 4;
const KEY_PREFIX_MIN = 4;

/** What an operator revokes. */
export type RemovalTarget =
  /** With `key`, the start of a key's id, the user keeps the other keys. */
  | { readonly type: "user"; readonly name: string; readonly key?: string | undefined }
  | { readonly type: "machine"; readonly name: string; readonly isCompromised: boolean }
  | { readonly type: "token"; readonly id: string }
  /** The key of the CA is compromised. */
  | { readonly type: "ca" };

/** Everything that a removal revokes. */
export interface Removal {
  readonly keys: readonly { readonly id: KeyId; readonly name: string; readonly role: Role }[];
  readonly tokens: readonly (Pick<TokenRecord, "role" | "name" | "by"> & { readonly id: string })[];
  /** Whether the CA is rotated as a compromised one. */
  readonly rotatesCa: boolean;
}

/** A removal, and its next step. */
export interface RemovalPlan extends Removal {
  /** Undefined when nothing is left. Many records need several transactions: plan again after each. */
  readonly transaction: Transaction | undefined;
}

type Key = [KeyId, KeyRecord];
type Token = [string, TokenRecord];

/** The records that a target stands for. Revoked keys are among them if they are newly known to be compromised. */
interface Selection {
  readonly keys: readonly Key[];
  readonly tokens: readonly Token[];
}

/**
 * Plans a removal: the keys of the target, the unused tokens for its name, and those that its keys have created. An attacker who has a server's disk has the
 * CA's key and may have created any token, so the CA is rotated and all tokens are deleted. A repeated removal does only what is left. @throws TrustError
 */
export function planRemoval(view: TrustView, target: RemovalTarget, order: Order): RemovalPlan {
  const { keys, tokens: selected } = select(view, target, order);
  const isCompromised = target.type === "machine" && target.isCompromised;
  const rotatesCa = target.type === "ca" || (isCompromised && keys.some(([, { role }]) => role === "server"));
  const tokens = rotatesCa ? usableTokens(view, order.nowMs) : selected;
  const rotation = rotatesCa ? beginRotation(view, { ...order, isCompromised: true }) : undefined;
  const revocations: Write[] = [
    ...keys.map(([id, one]) => revocation(id, isCompromised ? { ...one, isCompromised } : one, order.by, order.nowMs)),
    ...(rotatesCa ? [] : tokens).map(([id, one]) => put(TOKENS_PREFIX + id, { ...one, uses: 0, revokedBy: order.by })),
  ];
  const writes = [...revocations.slice(0, RECORDS_MAX), ...(rotation?.writes ?? [])];
  // A key or a token that is added meanwhile may belong to the target.
  const nothingAdded = [KEYS_PREFIX, TOKENS_PREFIX].map((prefix) => ({ prefix, noneAfter: view.revision }));
  return {
    keys: keys.map(([id, { name, role }]) => ({ id, name, role })),
    tokens: tokens.map(([id, { role, name, by }]) => ({ id, role, by, ...(name === undefined ? {} : { name }) })),
    rotatesCa,
    transaction:
      writes.length === 0 ? undefined : { conditions: [...nothingAdded, ...(rotation?.conditions ?? [])], writes },
  };
}

function select(view: TrustView, target: RemovalTarget, order: Order): Selection {
  if (target.type === "ca") return { keys: [], tokens: [] };
  const usable = usableTokens(view, order.nowMs);
  if (target.type === "token") {
    if (!view.tokens.has(target.id)) throw refuse(`there is no token ${target.id}; osctl token list shows the ids`);
    return { keys: [], tokens: usable.filter(([id]) => id === target.id) };
  }
  const { type, name } = target;
  const isNamed = (one: KeyRecord | TokenRecord) =>
    one.name === name && isMachineRole(one.role) === (type === "machine");
  const named = [...view.keys].filter(([, record]) => isNamed(record));
  if (named.length === 0 && ![...view.tokens.values()].some(isNamed))
    throw refuse(`there is no ${type} ${name} in the cluster`);
  const isOneKey = target.type === "user" && target.key !== undefined;
  const chosen = isOneKey ? [findKey(named, name, target.key)] : named;
  const live = chosen.filter(([, { revokedMs }]) => revokedMs === undefined);
  if (type === "user") checkNotOwn(live, named, order);
  else checkNotLastServer(view, live);
  const isLeft = named.some((key) => key[1].revokedMs === undefined && !live.includes(key));
  const isCreated = ({ by, byKey }: TokenRecord) =>
    // Tokens of earlier versions do not name the key.
    byKey === undefined ? by === name : chosen.some(([id]) => id === byKey);
  const isCompromised = target.type === "machine" && target.isCompromised;
  return {
    keys: isCompromised ? chosen.filter(([, record]) => record.isCompromised !== true) : live,
    tokens: usable.filter(([, token]) => isCreated(token) || (!isLeft && isNamed(token))),
  };
}

function findKey(keys: readonly Key[], name: string, given = ""): Key {
  // Tables shorten an id with an ellipsis.
  // A literal ellipsis would stay in the bundle, and V8 would then keep all of its source with two bytes per character.
  const start = given.replace(/\u2026$/, "");
  const [found, ...others] = start.length < KEY_PREFIX_MIN ? [] : keys.filter(([id]) => id.startsWith(start));
  if (found !== undefined && others.length === 0) return found;
  throw refuse(`${JSON.stringify(given)} is not the id of one key of ${name}; osctl user list shows the ids`);
}

function checkNotOwn(live: readonly Key[], named: readonly Key[], { key }: Order): void {
  const name = live.find(([id]) => id === key)?.[1].name;
  if (name === undefined) return;
  const others = named.filter(([id, { revokedMs }]) => id !== key && revokedMs === undefined);
  const commands = others.map(([id]) => `osctl user remove ${name} --key=${id.slice(0, 8)}`);
  const remedy = others.length === 0 ? "another admin can do it" : `for the other keys: ${commands.join("; ")}`;
  throw refuse(`this would revoke the key that you are using; ${remedy}`);
}

function checkNotLastServer(view: TrustView, live: readonly Key[]): void {
  const name = live.find(([, { role }]) => role === "server")?.[1].name;
  if (name === undefined || liveKeys(view).some(([, other]) => other.role === "server" && other.name !== name)) return;
  throw refuse(`${name} is the only machine that can issue certificates; add another server first`);
}

function refuse(why: string): TrustError {
  return new TrustError("ERR_REFUSED", why);
}
