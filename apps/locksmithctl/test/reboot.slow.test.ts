import { existsSync } from "node:fs";
import { chmod, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { EtcdClient } from "@keelson/etcd-client";
import { EtcdStore, Semaphore } from "@keelson/locksmith";
import { startOurs } from "@keelson/locksmith/testing/etcds";
import { runProcess, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";

const MAIN = join(import.meta.dirname, "../src/main.ts");

const isPossible = process.getuid?.() === 0 && existsSync("/etc/machine-id");
if (!isPossible) process.stdout.write("skipped: locksmithctl reboot needs root and /etc/machine-id\n");

it.skipIf(!isPossible).each([
  ["keeps the lock when the shutdown ends locksmithctl before systemctl answers", 0, { code: 0, holders: 1 }],
  ["releases the lock when the reboot is refused", 1, { code: 1, holders: 0 }],
])("reboot %s", async (_title, exitCode, want) => {
  await using etcd = await startOurs();
  await using client = new EtcdClient({ endpoints: etcd.endpoints });
  await using bin = await tempDir("locksmithctl-reboot");
  const end = `[ ${exitCode} = 0 ] && kill -TERM "$PPID"\n/bin/sleep 0.3\nexit ${exitCode}\n`;
  const systemctl = `#!/bin/sh\n[ "$1" = reboot ] || exit 0\n${end}`;
  await writeFile(bin.join("systemctl"), systemctl);
  await chmod(bin.join("systemctl"), 0o755);
  const { code } = await runProcess(process.execPath, [MAIN, "reboot"], {
    // No other directory, so that this cannot reach the host's systemctl.
    env: { PATH: bin.path, LOCKSMITHCTL_ENDPOINT: etcd.endpoints.join(",") },
  });
  const { holders } = await new Semaphore({ store: new EtcdStore(client) }).status();
  expect({ code, holders: holders.length }).toEqual(want);
});
