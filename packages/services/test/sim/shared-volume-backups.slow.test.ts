// The backups of a volume that several services use, and what the status says about them.

import { expect, it } from "vitest";
import { DAY_MS, HOUR_MS } from "../../src/backups/core/policy.ts";
import type { FileService } from "../../src/testing/sim-operator.ts";
import { describeShop } from "../../src/testing/sim-shop.ts";
import { start } from "./shop-stories.ts";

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
