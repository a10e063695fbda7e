// The beginning of the stories about restores and recoveries: a shop whose first backups have been made.
import { onTestFinished } from "vitest";
import { HOUR_MS, MINUTE_MS } from "../../src/backups/core/policy.ts";
import { type FileService } from "../../src/testing/sim-operator.ts";
import { recoverElsewhere } from "../../src/testing/sim-recovery.ts";
import { describeShop, SimShop } from "../../src/testing/sim-shop.ts";

export const LOGGED = { mounts: { "/data": "shop_db", "/log": "shop_log" }, backupLog: "/log" };
export const ROWS = "/var/lib/rkt/volumes/shop_db";

export async function start(db: Partial<FileService> = LOGGED) {
  const shop = await SimShop.start();
  onTestFinished(() => shop[Symbol.asyncDispose]());
  const { sim, operator } = shop;
  const pass = async (minutes: number) => {
    for (let i = 0; i < minutes; i++) await sim.skip(MINUTE_MS);
  };
  await shop.deploy(describeShop(1, undefined, db));
  await sim.skip(HOUR_MS);
  await pass(2);
  const readStatus = () => operator.call("getBackupStatus", {});
  return {
    shop,
    sim,
    operator,
    pass,
    now: () => sim.situation.nowMs,
    readStatus,
    problems: async () =>
      (await readStatus()).problems.map(({ severity, message }) => `${severity}: ${message}`).join("\n"),
  };
}

/** Recovers on a new server, and returns the units in the order of their starts. */
export async function recover({ sim: original }: SimShop, slowMs = 100) {
  const started: string[] = [];
  const { sim, user } = await recoverElsewhere(original, (copy) => {
    copy.onStart = (_, unit) => started.push(unit);
    copy.disks.onTask = ({ task }) => (task.type === "restore" ? slowMs : 100);
  });
  onTestFinished(() => sim[Symbol.asyncDispose]());
  await sim.fleet.run(60_000 + 8 * slowMs);
  const plan = (await user.call("listOperations", {})).operations.flatMap((one) => one.plan ?? []).join("\n");
  return { sim, user, started, plan };
}

/** Lets all further backups of the volume at some path fail. */
export function failBackups(sim: SimShop["sim"], path: string): void {
  sim.disks.onTask = ({ task }) => {
    if (task.type === "backup" && task.volumes.some((one) => one.path === path)) throw new Error("the disk is full");
    return 200;
  };
}

/** Changes the secret while the database cannot be backed up, so its last backup has the earlier value. */
export async function changeSecretUnsaved({ sim, operator }: SimShop): Promise<void> {
  failBackups(sim, ROWS);
  await operator.setSecret("key", "two");
}
