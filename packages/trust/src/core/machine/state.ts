import type { Ca, CaKey } from "../ca.ts";
import type { KeyId } from "../ids.ts";
import { revokedKeys, serversOf } from "../members.ts";
import { FIRST_TOKEN } from "../token.ts";
import type { TrustView } from "../view.ts";
import type { Settings, State } from "./model.ts";

const DAY_MS = 86_400_000;

/** Returns the state of a machine that has just made its key. */
export function newState(key: { readonly key: string; readonly id: KeyId }, name: string): State {
  return { ...key, name, caKeys: [], revoked: [], servers: [], isRemoved: false, knownMs: 0 };
}

/** Returns the state of the first server of a cluster. `firstAdmin` may be the machine itself. */
export function bootstrapped(
  state: State,
  { id, certificate, key }: Ca & CaKey,
  firstAdmin: State["firstAdmin"],
): State {
  return {
    ...state,
    role: "server",
    caBundle: { trusted: [{ id, certificate }], issuing: id, links: [] },
    caKeys: [{ id, key }],
    firstAdmin,
    joinedBy: FIRST_TOKEN,
  };
}

/** Reports whether a machine needs a new key: it was removed, and its settings have another token since. */
export function isSpent({ isRemoved, joinedBy }: State, { token }: Settings): boolean {
  return isRemoved && token !== undefined && token.id !== joinedBy;
}

/** Forgets what a machine may no longer use after its removal. */
export function removed(state: State): State {
  const { own: _own, made: _made, firstAdmin: _firstAdmin, ...rest } = state;
  return { ...rest, caKeys: [], isRemoved: true };
}

/** Takes over the records of the cluster. Returns the same object if nothing has changed, so that nothing is written to the disk. */
export function learn(state: State, view: TrustView, nowMs: number): State {
  const record = view.keys.get(state.id);
  // The first machine has not written itself yet, or the records are from a snapshot without this machine.
  if (record === undefined || state.isRemoved || lacksBootstrap(state, view)) return state;
  if (record.revokedMs !== undefined) return removed(state);
  const { firstAdmin: _, made, ...rest } = state;
  const caBundle = view.caBundle ?? state.caBundle;
  if (caBundle === undefined) return state;
  const { trusted, issuing, links } = caBundle;
  const isTrusted = (id: KeyId) => trusted.some((ca) => ca.id === id);
  const isAnnounced = made !== undefined && isTrusted(made.id);
  const keys = isAnnounced ? [...state.caKeys, { id: made.id, key: made.key }] : state.caKeys;
  const isWanted = made !== undefined && !isAnnounced && view.caBundle?.rotation?.phase === "making";
  const servers = serversOf(view);
  const next: State = {
    ...rest,
    role: record.role,
    caBundle: { trusted, issuing, links },
    caKeys: keys.filter(({ id }) => isTrusted(id)),
    ...(isWanted ? { made } : {}),
    revoked: revokedKeys(view),
    // A machine that began with mTLS always requires it.
    tlsMode: state.tlsMode && view.tlsMode,
    servers: servers.length > 0 ? servers : state.servers,
    knownMs: Math.abs(nowMs - state.knownMs) > DAY_MS ? nowMs : state.knownMs,
  };
  return isSame(next, state) ? state : next;
}

/** Reports whether the records lack what the first machine has to write: itself, its operator or its CA. */
export function lacksBootstrap({ id, firstAdmin, caBundle }: State, { keys, caBundle: recorded }: TrustView): boolean {
  return (
    firstAdmin !== undefined && !(keys.has(id) && keys.has(firstAdmin.id) && recorded?.issuing === caBundle?.issuing)
  );
}

/** Reports whether a server lacks a key with which it has to sign, now or soon. */
export function lacksKey({ role, caBundle, caKeys }: State, view: TrustView | undefined): boolean {
  if (role !== "server" || caBundle === undefined) return false;
  const needed = [caBundle.issuing, view?.caBundle?.rotation?.next];
  return needed.some((id) => id !== undefined && !caKeys.some((key) => key.id === id));
}

function isSame(a: State, b: State): boolean {
  const sorted = (state: State) =>
    JSON.stringify(
      Object.entries(state)
        .filter(([, value]) => value !== undefined)
        .sort(([x], [y]) => (x < y ? -1 : 1)),
    );
  return sorted(a) === sorted(b);
}
