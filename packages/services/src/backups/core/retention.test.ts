import type { Backup, Retention } from "@keelson/service-records/schemas";
import { expect, it } from "vitest";
import { HOUR_MS } from "./policy.ts";
import { applyRetention, DEFAULT_RETENTION, findLogHorizonMs, readRetention } from "./retention.ts";

const at = (hour: number, more: Partial<Backup> = {}): Backup => ({
  id: String(hour),
  snapshot: "",
  files: 1,
  sizeBytes: 1,
  atMs: hour * HOUR_MS,
  cause: "schedule",
  stamp: { lineage: "" },
  ...more,
});

/** Applies the retention at some hour, by default that of the last backup. */
function keep(backups: Backup[], own?: Partial<Retention>, hour = (backups.at(-1)?.atMs ?? 0) / HOUR_MS): Backup[] {
  const settings = { retention: { ...DEFAULT_RETENTION, ...own }, hasOwnRetention: own && true };
  return applyRetention(backups, settings, hour * HOUR_MS);
}

function addDays(days: number, first: Backup[], more: Partial<Backup> = {}): Backup[] {
  let kept = first;
  for (let hour = 10; hour < 24 * days; hour++) kept = keep([...kept, at(hour, more)]);
  return kept;
}

it("thins a year of hourly backups to two days, then 30 days, then months", () => {
  const ages = addDays(365, [])
    .map(({ id }) => 8_759 - Number(id))
    .reverse();
  const days = Array.from({ length: 28 }, (_, i) => 24 * (i + 2));
  expect(ages.slice(0, 76)).toEqual([...Array(48).keys(), ...days]);
  expect(ages.length).toBeLessThanOrEqual(76 + 6);
  expect(ages.at(-1)).toBeGreaterThan(4 * 30 * 24);
});

it("keeps the last tested backup and the last off-site ones, and for half a year the one before a loss", () => {
  const special = [
    at(1, { tested: { atMs: 0 } }),
    at(2, { location: "s3" }),
    at(3, { loss: { message: "", atMs: 0 } }),
  ];
  expect(addDays(170, [at(0), ...special]).slice(0, 3)).toEqual(special);
  expect(keep([...special, at(10)], { hourly: 0 }, 190 * 24)).not.toContain(special[2]);
});

it("never gives up a good backup for inconsistent ones", () => {
  expect(addDays(250, [at(0)], { inconsistency: "changed" })[0]).toEqual(at(0));
});

it("follows lowered counts at once, but keeps the newest backup", () => {
  const manual = [0, 0.1, 0.2].map((hour) => at(hour, { cause: "user" }));
  expect(keep(manual, { hourly: 0, daily: 0, weekly: 0, monthly: 0 })).toEqual(manual.slice(-1));
  expect(keep(manual, { hourly: 6 })).toEqual(manual);
});

it.each(["deploy", "user", "schedule"] as const)(
  "keeps a burst of backups by a %s for 48 hours, whether or not later ones succeed",
  (cause) => {
    const burst = Array.from({ length: 20 }, (_, i) => at(i / 100, { cause }));
    expect(keep([...burst, at(47)])).toHaveLength(21);
    expect(keep(burst, undefined, 49)).toEqual(burst.slice(-1));
    expect(keep(burst, undefined, 10_000)).toEqual(burst.slice(-1));
  },
);

it("bounds the backups of a frequent schedule, and keeps those of deploys among them", () => {
  const deploys = Array.from({ length: 10 }, (_, i) => at(i / 1_000, { cause: "deploy" }));
  const kept = keep([...deploys, ...Array.from({ length: 2_000 }, (_, i) => at((i + 1) / 60))]);
  expect(kept.slice(0, 10)).toEqual(deploys);
  expect(kept.length).toBeLessThan(150);
});

it("keeps the backups that version 0.6.0 has made of a log, until later ones cover the whole retention", () => {
  const ship = (hour: number, series: string) =>
    at(hour, { stamp: { lineage: "new" }, log: { volumes: [], sinceMs: 0, fromMs: 0, series } });
  const earlier = [ship(0, "a"), ship(1_000, "a"), ship(1_001, "b")];
  expect(keep([...earlier, ship(1_002, "new"), ship(1_700, "new")]).map(({ id }) => id)).toEqual([
    "0",
    "1000",
    "1001",
    "1700",
  ]);
  const weekly = [1_128, 1_296, 1_464, 1_632, 1_800].map((hour) => ship(hour, "new"));
  expect(keep([...earlier, ...weekly]).map(({ id }) => id)).toEqual(["1800"]);
});

it("deletes none of the backups that version 0.5.0 has kept, and leaves its explicit settings alone", () => {
  const retention = { hourly: 24, daily: 7, weekly: 4, monthly: 6 };
  const old = (["deploy", "deploy", "deploy", "user", "user", "user", "user", "user"] as const).map((cause, i) =>
    at(i / 100, { cause, stamp: undefined }),
  );
  expect(applyRetention([...old, at(9_000)], { retention }, 9_000 * HOUR_MS)).toHaveLength(9);
  expect(readRetention({ retention }).daily).toBe(30);
  expect(readRetention({ retention, hasOwnRetention: true }).daily).toBe(7);
  expect(readRetention({ retention: { ...retention, monthly: 12 } }).daily).toBe(7);
});

it("keeps most of a log's history after a long outage, and after a clock that was a year ahead", () => {
  const daily = Array.from({ length: 41 }, (_, day) => at(24 * day));
  const findDay = (...later: Backup[]) => findLogHorizonMs([...daily, ...later], DEFAULT_RETENTION) / HOUR_MS / 24;
  expect(findDay()).toBe(10);
  expect(findDay(at(24 * 405))).toBe(18);
  expect(findDay(at(24 * 405), at(24 * 41))).toBe(19);
});
