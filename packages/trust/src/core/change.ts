import type { Transaction } from "@keelson/coordination";
import { type Authorities, linksTo, type MadeAuthority } from "./authority.ts";
import { TrustError } from "./errors.ts";
import type { KeyId } from "./ids.ts";
import { liveKeys } from "./members.ts";
import type { AuthoritiesRecord, Change, KeyRecord } from "./records.ts";
import { isMachineRole } from "./roles.ts";
import { AUTHORITIES_KEY, put, TOKENS_PREFIX, type TrustView, unchanged } from "./view.ts";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
/** Machines report each day. One that has not for longer is off, and learns of the new authority when it returns. */
const PRESENT_MS = 2 * DAY_MS;
/** After this time a voter that alone has the new key is taken for lost, and absent machines no longer delay the replacement of a stolen key. */
const PATIENCE_MS = HOUR_MS;
const USUAL_DAYS = 7;

/**
 * Begins to replace the authority: any voter makes the next one. A change in progress ends, and what it has made is dropped at the end. With a compromised
 * key, any token may be the attacker's, so all are deleted.
 */
export function beginChange(
  view: TrustView,
  { by, nowMs, isStolen }: { readonly by: string; readonly nowMs: number; readonly isStolen: boolean },
): Transaction {
  const { authorities } = view;
  if (authorities === undefined) throw new TrustError("ERR_REFUSED", "the cluster has no authority yet");
  const { conditions, writes } = write(view, {
    recovery: authorities.issuing,
    ...authorities,
    change: { phase: "making", sinceMs: nowMs, by, isStolen },
  });
  return { conditions, writes: isStolen ? [...writes, { type: "deletePrefix", prefix: TOKENS_PREFIX }] : writes };
}

/** Announces the authority that a voter has made, while the old one goes on signing. Undefined if none is wanted. */
export function announce(view: TrustView, made: MadeAuthority, nowMs: number): Transaction | undefined {
  const { authorities } = view;
  if (authorities?.change?.phase !== "making") return undefined;
  const { change, links, trusted } = authorities;
  // With a link from a stolen authority the thief could lead absent machines to himself.
  const kept = change.isStolen ? [] : [...links, ...(made.link === undefined ? [] : [made.link])];
  return write(view, {
    ...authorities,
    trusted: [...trusted, { id: made.id, certificate: made.certificate }],
    links: kept,
    change: { ...change, phase: "spreading", next: made.id, sinceMs: nowMs },
  });
}

/** Returns the next step of the replacement if its time has come. Any voter may take it, since only the first one succeeds. */
export function advance(view: TrustView, nowMs: number): Transaction | undefined {
  const { authorities } = view;
  const { change } = authorities ?? {};
  if (authorities === undefined || change?.next === undefined) return undefined;
  const { next } = change;
  if (change.phase === "renewing") {
    return waitsFor(view, nowMs).length > 0 ? undefined : write(view, finished(authorities, next));
  }
  const holders = liveKeys(view).filter(([id]) => view.seen.get(id)?.holds.includes(next) === true);
  if (holders.some(([id]) => isPresent(view, id, nowMs))) {
    if (waitsFor(view, nowMs).length > 0) return undefined;
    return write(view, { ...authorities, issuing: next, change: { ...change, phase: "renewing", sinceMs: nowMs } });
  }
  if (!isOverdue(change, nowMs)) return undefined;
  // The only voter that had the key is gone. No certificate is from it yet.
  const { next: _, ...again } = change;
  return write(view, {
    ...authorities,
    trusted: authorities.trusted.filter(({ id }) => id !== next),
    links: authorities.links.filter(({ to }) => to !== next),
    change: { ...again, phase: "making", sinceMs: nowMs },
  });
}

/** Returns the names of the machines and users for which the replacement waits. */
export function waitsFor(view: TrustView, nowMs: number): string[] {
  const { change } = view.authorities ?? {};
  if (change?.next === undefined || (change.isStolen && isOverdue(change, nowMs))) return [];
  const { next, phase } = change;
  const isReady = ([id, record]: [KeyId, KeyRecord]): boolean => {
    const seen = view.seen.get(id);
    if (phase === "renewing") {
      const lengthMs = (record.days ?? USUAL_DAYS) * DAY_MS;
      const untilMs = seen?.untilMs ?? record.sinceMs + lengthMs;
      // A certificate that begins in the future was made with a wrong clock.
      const isValid = nowMs < untilMs && untilMs - lengthMs < nowMs + HOUR_MS;
      return seen?.issuer === next || !isValid;
    }
    if (!isMachineRole(record.role)) return true;
    if (record.role === "voter") return seen?.holds.includes(next) === true;
    return !isPresent(view, id, nowMs) || seen?.trusts.includes(next) === true;
  };
  return liveKeys(view)
    .filter((key) => !isReady(key))
    .map(([, { name }]) => name);
}

/** Takes the next step of the replacement if it waits only for machines and users with these names. They get the new authority when they return. */
export function advanceWithout(view: TrustView, names: readonly string[], nowMs: number): Transaction | undefined {
  const keys = new Map([...view.keys].filter(([, { name }]) => !names.includes(name)));
  const hasHolder = [...keys.keys()].some((id) =>
    view.seen.get(id)?.holds.includes(view.authorities?.change?.next ?? ""),
  );
  return hasHolder ? advance({ ...view, keys }, nowMs) : undefined;
}

/** Ends the replacement without those for which it waits. @throws TrustError if the new authority signs nothing yet */
export function finishChange(view: TrustView): Transaction {
  const { authorities } = view;
  const { change } = authorities ?? {};
  if (authorities === undefined || change?.phase !== "renewing" || change.next === undefined) {
    throw new TrustError("ERR_REFUSED", "there is no new authority yet that could replace the old one");
  }
  return write(view, finished(authorities, change.next));
}

function finished(record: AuthoritiesRecord, next: KeyId): AuthoritiesRecord {
  const { change: _, ...authorities } = record;
  const trusted = authorities.trusted.filter(({ id }) => id === next);
  return { ...authorities, trusted, links: linksTo(authorities.links, next) };
}

function isPresent(view: TrustView, id: KeyId, nowMs: number): boolean {
  const seen = view.seen.get(id);
  return seen !== undefined && Math.abs(nowMs - seen.atMs) < PRESENT_MS;
}

function isOverdue({ sinceMs }: Change, nowMs: number): boolean {
  return nowMs - sinceMs > PATIENCE_MS;
}

function write(view: TrustView, record: AuthoritiesRecord & Authorities): Transaction {
  return { conditions: [unchanged(view, AUTHORITIES_KEY)], writes: [put(AUTHORITIES_KEY, record)] };
}
