import type { Transaction } from "@keelson/coordination";
import { TrustError } from "./errors.ts";
import type { Door } from "./records.ts";
import { DOOR_KEY, put, type TrustView, unchanged } from "./view.ts";

/** Time after which a cluster that was closed on trial is open again. */
export const TRIAL_MS = 600_000;

/** Returns the phase at a time: a trial that nobody has confirmed is over. Each program computes this by itself, since the trial may have cut it off from etcd. */
export function phaseOf(door: Door | undefined, nowMs: number): Door["phase"] {
  if (door === undefined) return "closed";
  return door.phase === "closing" && nowMs >= (door.untilMs ?? 0) ? "open" : door.phase;
}

/** Reports whether a client without TLS is served. */
export function admitsPlain(door: Door | undefined, isLoopback: boolean, nowMs: number): boolean {
  const phase = phaseOf(door, nowMs);
  return phase === "adopting" || phase === "open" || (isLoopback && door?.keepsLoopback === true);
}

/** What the operator asks of a cluster that was open. `adopted`: all machines have certificates. `reopen` ends a trial early. */
export type DoorOrder =
  | { readonly do: "adopted" | "confirm" | "reopen" }
  | { readonly do: "close"; readonly keepsLoopback: boolean; readonly trialMs: number };

/** Returns the next step from an open cluster to a closed one, or undefined if it was taken. @throws TrustError */
export function moveDoor(view: TrustView, order: DoorOrder, nowMs: number): Transaction | undefined {
  const phase = phaseOf(view.door, nowMs);
  const to = (door: Omit<Door, "version">) => ({
    conditions: [unchanged(view, DOOR_KEY)],
    writes: [put(DOOR_KEY, { version: 1, ...door })],
  });
  const refuse = (why: string) => new TrustError("ERR_REFUSED", why);
  if (order.do === "adopted") return phase === "adopting" ? to({ phase: "open" }) : undefined;
  if (phase === "adopting") throw refuse("not all machines have certificates yet; repeat osctl trust adopt");
  if (phase === "closed") {
    if (order.do === "reopen") throw refuse("the cluster is closed for good");
    return undefined;
  }
  if (order.do === "close") {
    return to({ phase: "closing", untilMs: nowMs + order.trialMs, keepsLoopback: order.keepsLoopback });
  }
  if (order.do === "reopen") return to({ phase: "open" });
  if (phase === "open") throw refuse("the cluster is open; osctl trust close begins a trial, which this confirms");
  return to({ phase: "closed", keepsLoopback: view.door?.keepsLoopback === true });
}
