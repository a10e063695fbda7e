import { expect, it } from "vitest";
import { propose, TestCluster } from "../../testing/test-cluster.ts";

const ARCHIVE = { path: "files/site", image: `fleet.internal/default/files-0:1@sha256:${"a".repeat(64)}` };

it.each([
  ["Parallelism= is a new setting, which", "0.4.0", "0.5.0", propose({ parallelism: 2 })],
  ["BackupLogCommand= is a new setting, which", "0.5.0", "0.6.0", propose({ backupLogCommand: ["true"] })],
  ["mounting more than 1 MiB or 1,000 files", "0.5.0", "0.6.0", propose({}, { archives: [ARCHIVE] })],
])("refuses a deploy with the message '%s …' next to a machine of %s", (subject, earlier, since, proposal) => {
  const cluster = new TestCluster().setMachine("m2", { version: earlier });
  expect(() => cluster.deploy(proposal)).toThrow(
    `web: ${subject} needs Keelson ${since} or later on all machines: upgrade m2`,
  );
  cluster.setMachine("m2", { version: since }).deploy(proposal);
  expect(cluster.read().phase).toBe("deploying");
});
