import type { Transaction } from "@keelson/coordination";
import { type CaBundle, linksTo, type MadeCa } from "./ca.ts";
import { TrustError } from "./errors.ts";
import type { KeyId } from "./ids.ts";
import { liveKeys } from "./members.ts";
import type { CaBundleRecord, KeyRecord, Rotation } from "./records.ts";
import { isMachineRole } from "./roles.ts";
import { CA_BUNDLE_KEY, put, TOKENS_PREFIX, type TrustView, unchanged } from "./view.ts";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
/** Machines report each day. One that has not for longer is off, and learns of the new CA when it returns. */
const PRESENT_MS = 2 * DAY_MS;
/** After this time a server that alone has the new key is taken for lost, and absent machines no longer delay the rotation of a compromised key. */
const PATIENCE_MS = HOUR_MS;
const USUAL_DAYS = 7;

/**
 * Begins to rotate the CA: any server makes the next one. A change in progress ends, and what it has made is dropped at the end. With a compromised
 * key, any token may be the attacker's, so all are deleted.
 */
export function beginRotation(
  view: TrustView,
  { by, nowMs, isCompromised }: { readonly by: string; readonly nowMs: number; readonly isCompromised: boolean },
): Transaction {
  const { caBundle } = view;
  if (caBundle === undefined) throw new TrustError("ERR_REFUSED", "the cluster has no CA yet");
  const { conditions, writes } = write(view, {
    recovery: caBundle.issuing,
    ...caBundle,
    rotation: { phase: "making", sinceMs: nowMs, by, isCompromised },
  });
  return { conditions, writes: isCompromised ? [...writes, { type: "deletePrefix", prefix: TOKENS_PREFIX }] : writes };
}

/** Announces the CA that a server has made, while the old one goes on signing. Undefined if none is wanted. */
export function announce(view: TrustView, made: MadeCa, nowMs: number): Transaction | undefined {
  const { caBundle } = view;
  if (caBundle?.rotation?.phase !== "making") return undefined;
  const { rotation, links, trusted } = caBundle;
  // With a link from a compromised CA the attacker could lead absent machines to another cluster.
  const kept = rotation.isCompromised ? [] : [...links, ...(made.link === undefined ? [] : [made.link])];
  return write(view, {
    ...caBundle,
    trusted: [...trusted, { id: made.id, certificate: made.certificate }],
    links: kept,
    rotation: { ...rotation, phase: "spreading", next: made.id, sinceMs: nowMs },
  });
}

/** Returns the next step of the rotation if its time has come. Any server may take it, since only the first one succeeds. */
export function advance(view: TrustView, nowMs: number): Transaction | undefined {
  const { caBundle } = view;
  const { rotation } = caBundle ?? {};
  if (caBundle === undefined || rotation?.next === undefined) return undefined;
  const { next } = rotation;
  if (rotation.phase === "renewing") {
    return waitsFor(view, nowMs).length > 0 ? undefined : write(view, finished(caBundle, next));
  }
  const holders = liveKeys(view).filter(([id]) => view.seen.get(id)?.holds.includes(next) === true);
  if (holders.some(([id]) => isPresent(view, id, nowMs))) {
    if (waitsFor(view, nowMs).length > 0) return undefined;
    return write(view, { ...caBundle, issuing: next, rotation: { ...rotation, phase: "renewing", sinceMs: nowMs } });
  }
  if (!isOverdue(rotation, nowMs)) return undefined;
  // The only server that had the key is gone. No certificate is from it yet.
  const { next: _, ...again } = rotation;
  return write(view, {
    ...caBundle,
    trusted: caBundle.trusted.filter(({ id }) => id !== next),
    links: caBundle.links.filter(({ to }) => to !== next),
    rotation: { ...again, phase: "making", sinceMs: nowMs },
  });
}

/** Returns the names of the machines and users for which the rotation waits. */
export function waitsFor(view: TrustView, nowMs: number): string[] {
  const { rotation } = view.caBundle ?? {};
  if (rotation?.next === undefined || (rotation.isCompromised && isOverdue(rotation, nowMs))) return [];
  const { next, phase } = rotation;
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
    if (record.role === "server") return seen?.holds.includes(next) === true;
    return !isPresent(view, id, nowMs) || seen?.trusts.includes(next) === true;
  };
  return liveKeys(view)
    .filter((key) => !isReady(key))
    .map(([, { name }]) => name);
}

/** Takes the next step of the rotation if it waits only for machines and users with these names. They get the new CA when they return. */
export function advanceWithout(view: TrustView, names: readonly string[], nowMs: number): Transaction | undefined {
  const keys = new Map([...view.keys].filter(([, { name }]) => !names.includes(name)));
  const hasHolder = [...keys.keys()].some((id) =>
    view.seen.get(id)?.holds.includes(view.caBundle?.rotation?.next ?? ""),
  );
  return hasHolder ? advance({ ...view, keys }, nowMs) : undefined;
}

/** Ends the rotation without those for which it waits. @throws TrustError if the new CA signs nothing yet */
export function finishRotation(view: TrustView): Transaction {
  const { caBundle } = view;
  const { rotation } = caBundle ?? {};
  if (caBundle === undefined || rotation?.phase !== "renewing" || rotation.next === undefined) {
    throw new TrustError("ERR_REFUSED", "there is no new CA yet that could replace the old one");
  }
  return write(view, finished(caBundle, rotation.next));
}

function finished(record: CaBundleRecord, next: KeyId): CaBundleRecord {
  const { rotation: _, ...caBundle } = record;
  const trusted = caBundle.trusted.filter(({ id }) => id === next);
  return { ...caBundle, trusted, links: linksTo(caBundle.links, next) };
}

function isPresent(view: TrustView, id: KeyId, nowMs: number): boolean {
  const seen = view.seen.get(id);
  return seen !== undefined && Math.abs(nowMs - seen.atMs) < PRESENT_MS;
}

function isOverdue({ sinceMs }: Rotation, nowMs: number): boolean {
  return nowMs - sinceMs > PATIENCE_MS;
}

function write(view: TrustView, record: CaBundleRecord & CaBundle): Transaction {
  return { conditions: [unchanged(view, CA_BUNDLE_KEY)], writes: [put(CA_BUNDLE_KEY, record)] };
}
