import type { Transaction, Write } from "@keelson/coordination";
import { advance, announce } from "../change.ts";
import { admission } from "../members.ts";
import type { SeenRecord } from "../records.ts";
import { AUTHORITIES_KEY, DOOR_KEY, KEYS_PREFIX, put, SEEN_PREFIX, type TrustView, unchanged } from "../view.ts";
import { lacksFounding } from "./memory.ts";
import type { Machine } from "./model.ts";

const DAY_MS = 86_400_000;

/** Returns what the machine has to write to etcd, or undefined. */
export function storeWork({ memory, settings, view }: Machine, nowMs: number): Transaction | undefined {
  if (view === undefined) return undefined;
  if (lacksFounding(memory, view)) return found({ memory, settings }, view, nowMs);
  if (!view.keys.has(memory.id)) return undefined;
  const report = reportOf({ memory, settings }, view, nowMs);
  if (report !== undefined) return report;
  if (memory.role !== "voter") return undefined;
  return (memory.made && announce(view, memory.made, nowMs)) ?? advance(view, nowMs);
}

/** Writes the first machine and its operator, if they are not there. The records may be those of a snapshot, with another authority. */
function found(
  { memory, settings }: Pick<Machine, "memory" | "settings">,
  view: TrustView,
  nowMs: number,
): Transaction | undefined {
  const { authorities, founder, id, name, door } = memory;
  if (authorities === undefined || founder === undefined) return undefined;
  const record = { version: 1, sinceMs: nowMs, by: founder.name } as const;
  const { machineId } = settings;
  const own = { ...record, name, role: "voter", ...(machineId === undefined ? {} : { machineId }) } as const;
  const { conditions, writes } = view.keys.has(id) ? { conditions: [], writes: [] } : admission(view, id, own);
  // A snapshot of the time when the cluster was open must not open it again.
  const more: Write[] = [door === undefined ? { type: "delete", key: DOOR_KEY } : put(DOOR_KEY, door)];
  if (!view.keys.has(founder.id)) {
    more.push(put(KEYS_PREFIX + founder.id, { ...record, name: founder.name, role: "admin" }));
  }
  if (view.authorities?.issuing !== authorities.issuing) {
    more.push(put(AUTHORITIES_KEY, { version: 1, ...authorities }));
  }
  return { conditions: [...conditions, unchanged(view, AUTHORITIES_KEY)], writes: [...writes, ...more] };
}

/** Reports the machine's certificate, after a change and once a day. The replacement of the authority waits for these reports. */
function reportOf(
  { memory, settings }: Pick<Machine, "memory" | "settings">,
  view: TrustView,
  nowMs: number,
): Transaction | undefined {
  const { own, authorities, authorityKeys, id } = memory;
  if (own === undefined || authorities === undefined) return undefined;
  const before = view.seen.get(id);
  const report: SeenRecord = {
    ...before,
    version: 1,
    atMs: before?.atMs ?? nowMs,
    issuer: own.issuer,
    untilMs: own.untilMs,
    trusts: authorities.trusted.map((authority) => authority.id),
    holds: authorityKeys.map((key) => key.id),
    ...(settings.address.host === "" ? {} : { address: settings.address }),
  };
  const isRecent = before !== undefined && Math.abs(nowMs - before.atMs) < DAY_MS;
  if (isRecent && JSON.stringify(report) === JSON.stringify(before)) return undefined;
  return {
    conditions: [unchanged(view, KEYS_PREFIX + id)],
    writes: [put(SEEN_PREFIX + id, { ...report, atMs: nowMs })],
  };
}
