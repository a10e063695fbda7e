import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { SystemClock } from "@keelson/log";
import { scaled, tempDir } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import { expect, it } from "vitest";
import { checkFiles } from "../src/check-files.ts";
import { describeDamagedFiles } from "../src/client/index.ts";
import { UpdateServer } from "../src/server/index.ts";
import { Publisher, TestMachine } from "../src/testing/index.ts";

it.each([
  ["changed", (path: string) => writeFile(path, "rot"), "/usr/bin/tool has changed"],
  ["missing", (path: string) => rm(path), "/usr/bin/tool is missing"],
])("reports a %s file of the OS until the next update has replaced it", async (_, damage, expected) => {
  await using dir = await tempDir("damaged-files");
  const publisher = new Publisher(dir.path);
  const files = { "usr/bin/tool": "the same in both versions" };
  const commit = await publisher.publish("1.0.0", { files });
  await using server = await UpdateServer.start({
    root: dir.path,
    port: 0,
    clock: new SystemClock(),
    logger: silentLogger,
  });
  await using machine = await TestMachine.install({
    root: dir.join("m1"),
    repo: dir.join("repo"),
    commit,
    version: "1.0.0",
    key: publisher.keys.publicKey,
    serverUrl: server.url,
  });
  const cmdline = () => `quiet ostree=/ostree/deploy/keelson/deploy/${machine.booted.deployment}`;
  const check = () => checkFiles(machine.root, cmdline(), dir.join("report"));
  const condition = () => describeDamagedFiles(cmdline(), dir.join("report"));

  await writeFile(join(machine.path, "etc/motd"), "the operator's own");
  expect([await check(), await condition()]).toEqual([[], undefined]);
  await damage(join(machine.path, "usr/bin/tool"));
  await check();
  expect(await condition()).toMatch(new RegExp(`\\(${expected}\\).*osctl update now`));

  await publisher.publish("2.0.0", { files });
  await expect
    .poll(() => `${machine.booted.version} ${machine.updater?.agent.phase.state}`, { timeout: scaled(60_000) })
    .toBe("2.0.0 idle");
  expect([await condition(), await check()]).toEqual([undefined, []]);
});
