import type { KeyId } from "../ids.ts";
import { revokedKeys, serversOf } from "../members.ts";
import type { TrustView } from "../view.ts";
import type { Memory, Settings } from "./model.ts";

const DAY_MS = 86_400_000;

/** Returns the memory of a machine that has just made its key. */
export function newMemory(key: { readonly key: string; readonly id: KeyId }, name: string): Memory {
  return { ...key, name, authorityKeys: [], revoked: [], servers: [], isRemoved: false, knownMs: 0 };
}

/** Reports whether a machine needs a new key: it was removed, and its settings have another token since. */
export function isSpent({ isRemoved, joinedBy }: Memory, { token }: Settings): boolean {
  return isRemoved && token !== undefined && token.id !== joinedBy;
}

/** Forgets what a machine may no longer use after its removal. */
export function removed(memory: Memory): Memory {
  const { own: _own, made: _made, founder: _founder, ...rest } = memory;
  return { ...rest, authorityKeys: [], isRemoved: true };
}

/** Takes over the records of the cluster. Returns the same object if nothing has changed, so that nothing is written to the disk. */
export function learn(memory: Memory, view: TrustView, nowMs: number): Memory {
  const record = view.keys.get(memory.id);
  // The first machine has not written itself yet, or the records are from a snapshot without this machine.
  if (record === undefined || memory.isRemoved || lacksFounding(memory, view)) return memory;
  if (record.revokedMs !== undefined) return removed(memory);
  const { founder: _, made, ...rest } = memory;
  const authorities = view.authorities ?? memory.authorities;
  if (authorities === undefined) return memory;
  const { trusted, issuing, links } = authorities;
  const isTrusted = (id: KeyId) => trusted.some((authority) => authority.id === id);
  const isAnnounced = made !== undefined && isTrusted(made.id);
  const keys = isAnnounced ? [...memory.authorityKeys, { id: made.id, key: made.key }] : memory.authorityKeys;
  const isWanted = made !== undefined && !isAnnounced && view.authorities?.change?.phase === "making";
  const servers = serversOf(view);
  const next: Memory = {
    ...rest,
    role: record.role,
    authorities: { trusted, issuing, links },
    authorityKeys: keys.filter(({ id }) => isTrusted(id)),
    ...(isWanted ? { made } : {}),
    revoked: revokedKeys(view),
    // A machine that was never open stays closed.
    door: memory.door && view.door,
    servers: servers.length > 0 ? servers : memory.servers,
    knownMs: Math.abs(nowMs - memory.knownMs) > DAY_MS ? nowMs : memory.knownMs,
  };
  return isSame(next, memory) ? memory : next;
}

/** Reports whether the records lack what the first machine has to write: itself, its operator or its authority. */
export function lacksFounding(
  { id, founder, authorities }: Memory,
  { keys, authorities: recorded }: TrustView,
): boolean {
  return founder !== undefined && !(keys.has(id) && keys.has(founder.id) && recorded?.issuing === authorities?.issuing);
}

/** Reports whether a voter lacks a key with which it has to sign, now or soon. */
export function lacksKey({ role, authorities, authorityKeys }: Memory, view: TrustView | undefined): boolean {
  if (role !== "voter" || authorities === undefined) return false;
  const needed = [authorities.issuing, view?.authorities?.change?.next];
  return needed.some((id) => id !== undefined && !authorityKeys.some((key) => key.id === id));
}

function isSame(a: Memory, b: Memory): boolean {
  const sorted = (memory: Memory) =>
    JSON.stringify(
      Object.entries(memory)
        .filter(([, value]) => value !== undefined)
        .sort(([x], [y]) => (x < y ? -1 : 1)),
    );
  return sorted(a) === sorted(b);
}
