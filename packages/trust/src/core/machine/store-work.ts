import type { Transaction, Write } from "@keelson/coordination";
import { admission } from "../members.ts";
import type { SeenRecord } from "../records.ts";
import { advance, announce } from "../rotation.ts";
import { CA_BUNDLE_KEY, KEYS_PREFIX, put, SEEN_PREFIX, TLS_MODE_KEY, type TrustView, unchanged } from "../view.ts";
import type { Machine } from "./model.ts";
import { lacksBootstrap } from "./state.ts";

const DAY_MS = 86_400_000;

/** Returns what the machine has to write to etcd, or undefined. */
export function storeWork({ state, settings, view }: Machine, nowMs: number): Transaction | undefined {
  if (view === undefined) return undefined;
  if (lacksBootstrap(state, view)) return bootstrap({ state, settings }, view, nowMs);
  if (!view.keys.has(state.id)) return undefined;
  const report = reportOf({ state, settings }, view, nowMs);
  if (report !== undefined) return report;
  if (state.role !== "server") return undefined;
  return (state.made && announce(view, state.made, nowMs)) ?? advance(view, nowMs);
}

/** Writes the first machine and its operator, if they are not there. The records may be those of a snapshot, with another CA. */
function bootstrap(
  { state, settings }: Pick<Machine, "state" | "settings">,
  view: TrustView,
  nowMs: number,
): Transaction | undefined {
  const { caBundle, firstAdmin, id, name, tlsMode } = state;
  if (caBundle === undefined || firstAdmin === undefined) return undefined;
  const record = { version: 1, sinceMs: nowMs, by: firstAdmin.name } as const;
  const { machineId } = settings;
  const own = { ...record, name, role: "server", ...(machineId === undefined ? {} : { machineId }) } as const;
  const { conditions, writes } = view.keys.has(id) ? { conditions: [], writes: [] } : admission(view, id, own);
  // A snapshot from before mTLS was required must not make it optional again.
  const more: Write[] = [tlsMode === undefined ? { type: "delete", key: TLS_MODE_KEY } : put(TLS_MODE_KEY, tlsMode)];
  if (firstAdmin.id !== id && !view.keys.has(firstAdmin.id)) {
    more.push(put(KEYS_PREFIX + firstAdmin.id, { ...record, name: firstAdmin.name, role: "admin" }));
  }
  if (view.caBundle?.issuing !== caBundle.issuing) {
    more.push(put(CA_BUNDLE_KEY, { version: 1, ...caBundle }));
  }
  return { conditions: [...conditions, unchanged(view, CA_BUNDLE_KEY)], writes: [...writes, ...more] };
}

/** Reports the machine's certificate, after a change and once a day. The rotation of the CA waits for these reports. */
function reportOf(
  { state, settings }: Pick<Machine, "state" | "settings">,
  view: TrustView,
  nowMs: number,
): Transaction | undefined {
  const { own, caBundle, caKeys, id } = state;
  if (own === undefined || caBundle === undefined) return undefined;
  const before = view.seen.get(id);
  const report: SeenRecord = {
    ...before,
    version: 1,
    atMs: before?.atMs ?? nowMs,
    issuer: own.issuer,
    untilMs: own.untilMs,
    trusts: caBundle.trusted.map((ca) => ca.id),
    holds: caKeys.map((key) => key.id),
    ...(settings.address.host === "" ? {} : { address: settings.address }),
  };
  const isRecent = before !== undefined && Math.abs(nowMs - before.atMs) < DAY_MS;
  if (isRecent && JSON.stringify(report) === JSON.stringify(before)) return undefined;
  return {
    conditions: [unchanged(view, KEYS_PREFIX + id)],
    writes: [put(SEEN_PREFIX + id, { ...report, atMs: nowMs })],
  };
}
