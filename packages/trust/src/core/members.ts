import type { Condition, Transaction, Write } from "@keelson/coordination";
import type { KeyId } from "./ids.ts";
import type { KeyRecord, TokenRecord } from "./records.ts";
import { isMachineRole, type Role } from "./roles.ts";
import type { Address } from "./token.ts";
import { KEYS_PREFIX, put, type TrustView, unchanged } from "./view.ts";

/** Returns the keys that belong to the cluster, by name if one is given. */
export function liveKeys({ keys }: TrustView, name?: string): [KeyId, KeyRecord][] {
  return [...keys].filter(
    ([, record]) => record.revokedMs === undefined && (name === undefined || record.name === name),
  );
}

export function revokedKeys({ keys }: TrustView): KeyId[] {
  return [...keys].flatMap(([id, { revokedMs }]) => (revokedMs === undefined ? [] : [id])).sort();
}

/** Returns the tokens that can still admit a key. */
export function usableTokens({ tokens }: TrustView, nowMs: number): [string, TokenRecord][] {
  return [...tokens].filter(([, { uses, endMs }]) => uses > 0 && endMs > nowMs);
}

/**
 * Returns why a name cannot have a role: it has another one. Only a machine changes its role, when it is replaced.
 * @param nowMs if given, unused tokens for the name count, too
 */
export function whyOtherRole(view: TrustView, name: string, role: Role, nowMs?: number): string | undefined {
  const holders = [...liveKeys(view), ...(nowMs === undefined ? [] : usableTokens(view, nowMs))];
  const other = holders.find(
    ([, one]) => one.name === name && one.role !== role && !(isMachineRole(one.role) && isMachineRole(role)),
  )?.[1].role;
  if (other === undefined) return undefined;
  const command = `osctl ${isMachineRole(other) ? "cluster" : "user"} remove ${name}`;
  return `${name} has the role ${other}, and a name has one role; choose another name, or first run ${command}`;
}

/** Returns the machines that issue certificates. */
export function serversOf(view: TrustView): Address[] {
  return liveKeys(view).flatMap(([id, { role }]) => (role === "server" ? (view.seen.get(id)?.address ?? []) : []));
}

/** Returns the keys of machines that have a name. A machine's name belongs to one key at a time, since a machine may write about itself. */
export function machinesNamed(view: TrustView, name: string): [KeyId, KeyRecord][] {
  return liveKeys(view, name).filter(([, { role }]) => isMachineRole(role));
}

/** Adds a key. An earlier machine of that name, whose disk is lost, is revoked. */
export function admission(view: TrustView, id: KeyId, record: KeyRecord): Transaction {
  const replaced = isMachineRole(record.role) ? machinesNamed(view, record.name) : [];
  const conditions: Condition[] = [
    { key: KEYS_PREFIX + id, createRevision: 0 },
    // Of two machines that join with one name at the same moment, one has to try again, and is refused.
    { prefix: KEYS_PREFIX, noneAfter: view.revision },
    ...replaced.map(([old]) => unchanged(view, KEYS_PREFIX + old)),
  ];
  const writes: Write[] = [put(KEYS_PREFIX + id, record)];
  for (const [old, before] of replaced) writes.push(revocation(old, before, record.by, record.sinceMs));
  return { conditions, writes };
}

export function revocation(id: KeyId, record: KeyRecord, by: string, nowMs: number): Write {
  return put(KEYS_PREFIX + id, { revokedMs: nowMs, revokedBy: by, ...record });
}
