import type { Transaction } from "@keelson/coordination";
import { TrustError } from "./errors.ts";
import type { TlsMode } from "./records.ts";
import { put, TLS_MODE_KEY, type TrustView, unchanged } from "./view.ts";

/** Time after which a trial of mTLS reverts. */
export const TRIAL_MS = 600_000;

/** Returns the phase at a time: a trial that nobody has confirmed is over. Each program computes this by itself, since the trial may have cut it off from etcd. */
export function phaseOf(tlsMode: TlsMode | undefined, nowMs: number): TlsMode["phase"] {
  if (tlsMode === undefined) return "required";
  return tlsMode.phase === "trial" && nowMs >= (tlsMode.untilMs ?? 0) ? "optional" : tlsMode.phase;
}

/** Reports whether a client without TLS is served. */
export function admitsPlain(tlsMode: TlsMode | undefined, isLoopback: boolean, nowMs: number): boolean {
  const phase = phaseOf(tlsMode, nowMs);
  return phase === "adopting" || phase === "optional" || (isLoopback && tlsMode?.keepsLoopback === true);
}

/** What the operator asks of a cluster that began without mTLS. `adopted`: all machines have certificates. `revert` ends a trial early. */
export type TlsModeRequest =
  | { readonly do: "adopted" | "confirm" | "revert" }
  | { readonly do: "enforce"; readonly keepsLoopback: boolean; readonly trialMs: number };

/** Returns the next step of the migration to mTLS, or undefined if it was taken. @throws TrustError */
export function changeTlsMode(view: TrustView, order: TlsModeRequest, nowMs: number): Transaction | undefined {
  const phase = phaseOf(view.tlsMode, nowMs);
  const to = (tlsMode: Omit<TlsMode, "version">) => ({
    conditions: [unchanged(view, TLS_MODE_KEY)],
    writes: [put(TLS_MODE_KEY, { version: 1, ...tlsMode })],
  });
  const refuse = (why: string) => new TrustError("ERR_REFUSED", why);
  if (order.do === "adopted") return phase === "adopting" ? to({ phase: "optional" }) : undefined;
  if (phase === "adopting") throw refuse("not all machines have certificates yet; repeat osctl trust adopt");
  if (phase === "required") {
    if (order.do === "revert") throw refuse("mTLS is required for good");
    return undefined;
  }
  if (order.do === "enforce") {
    return to({ phase: "trial", untilMs: nowMs + order.trialMs, keepsLoopback: order.keepsLoopback });
  }
  if (order.do === "revert") return to({ phase: "optional" });
  if (phase === "optional") throw refuse("mTLS is optional; osctl trust enforce begins a trial, which this confirms");
  return to({ phase: "required", keepsLoopback: view.tlsMode?.keepsLoopback === true });
}
