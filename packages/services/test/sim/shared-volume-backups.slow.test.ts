// The backups of a volume that several services use, and what the status says about them.

import { expect, it } from "vitest";
import { DAY_MS, HOUR_MS, MINUTE_MS } from "../../src/backups/core/policy.ts";
import type { FileService } from "../../src/testing/sim-operator.ts";
import { describeShop } from "../../src/testing/sim-shop.ts";
import { LOGGED, start } from "./shop-stories.ts";

const HOURLY = { cron: "0 * * * *", zone: "UTC" };
const YEARLY = { cron: "0 3 1 7 *", zone: "UTC" };
const READER = { "/rows": "shop_db:ro" };
const WRITER = { "/rows": "shop_db" };

type Settings = Partial<FileService>;

/** Returns the number of backups that the database gets in some time, once a further service uses its volume. */
async function countBackups(db: Settings, other: Settings, durationMs: number): Promise<number> {
  const { shop, sim, pass } = await start(db);
  await shop.deploy([...describeShop(1, undefined, db), { name: "api", version: 1, replicas: 1, ...other }]);
  await pass(2);
  const before = sim.volume("shop_db").backups.length;
  await sim.skip(durationMs);
  await pass(2);
  return sim.volume("shop_db").backups.length - before;
}

it.each<[string, Settings, Settings, number]>([
  ["a reader that turns them off", {}, { mounts: READER, backup: false }, DAY_MS],
  ["another writer that turns them off", {}, { mounts: WRITER, backup: false }, DAY_MS],
  ["a reader with a rare schedule", {}, { mounts: READER, backup: YEARLY }, DAY_MS],
  ["a reader whose schedule is rarer", { backup: HOURLY }, { mounts: READER, backup: YEARLY }, HOUR_MS],
])("a database keeps its backups next to %s", async (_, db, other, durationMs) => {
  expect(await countBackups(db, other, durationMs)).toBe(1);
});

it.each<[string, Settings]>([
  ["a reader", { mounts: READER }],
  ["a job", { mounts: WRITER, isJob: true }],
])("the default of %s does not turn on the backups that a database has turned off", async (_, other) => {
  expect(await countBackups({ backup: false }, other, DAY_MS)).toBe(0);
});

it("the status does not count on a log for the files that another service writes", async () => {
  const db = { ...LOGGED, mounts: { ...LOGGED.mounts, "/import": "shop_uploads" } };
  const { sim, operator, pass, now, readStatus, problems } = await start(db);
  await sim.skip(2 * HOUR_MS);
  await pass(2);
  const { recoverable = [] } = await readStatus();
  const findTime = (name: string) => recoverable.find(({ volume }) => volume === name)?.untilMs;
  expect(findTime("shop_uploads")).toBe(sim.volume("shop_uploads").backups.at(-1)?.atMs);
  expect(findTime("shop_db")).toBeGreaterThan(now() - 2 * MINUTE_MS);
  expect(await problems()).not.toContain("volume");
  expect((await operator.call("listBackups", { volume: "shop_uploads" })).spans).toEqual([]);
});
