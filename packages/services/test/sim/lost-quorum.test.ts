// After `osctl cluster recover`, the records may be older than the backups in the storage.
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { tempDir } from "@keelson/testkit";
import { assert, expect, it } from "vitest";
import { orderBackups } from "../../src/backups/core/orders.ts";
import { DAY_MS } from "../../src/backups/core/policy.ts";
import { describeBackupStatus } from "../../src/backups/describe.ts";
import { SimOperator } from "../../src/testing/sim-operator.ts";
import { DATABASE, OFF_SITE, SimVolumes } from "../../src/testing/sim-volumes.ts";

it.each([
  { hasLostQuorum: true, outcome: "keeps" },
  { hasLostQuorum: false, outcome: "deletes" },
])("$outcome a backup that the records lack, if hasLostQuorum is $hasLostQuorum", async ({ hasLostQuorum }) => {
  await using directory = await tempDir();
  await using sim = await SimVolumes.start([DATABASE], OFF_SITE);
  const backUp = () => sim.command((now) => orderBackups(now, "backup", ["rows"]));
  await backUp();
  const { id, backups } = sim.volume();
  await backUp();
  const unknown = sim.volume().backups.at(-1);
  assert(unknown !== undefined);
  const file = join(directory.path, "quorum-lost");
  if (hasLostQuorum) await writeFile(file, "");

  // A real controller takes this step before it looks at any record. The simulated one is already running.
  await new SimOperator(sim).suspendIfOutdated(file);
  await sim.decide((_, change) => change.updateVolumes([id], () => ({ backups })));
  await sim.skip(30 * DAY_MS);

  expect(sim.disks.repositories.get(`off-site ${id}`)?.has(unknown.snapshot)).toBe(hasLostQuorum);
  const { problems } = describeBackupStatus(sim.situation);
  expect(problems.some(({ message }) => message.includes("--from-backup"))).toBe(hasLostQuorum);
  expect(existsSync(file)).toBe(false);
});
