import { mkdir, rm, symlink, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { setImmediate } from "node:timers/promises";
import { Keys } from "@keelson/fleet";
import { RegistryView } from "@keelson/fleet/internal";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { createDamageProbe } from "./damage.ts";
import { createSmartProbe } from "./smart.ts";

const view = new RegistryView(new Keys());

it("reports errors once for each file system, and a repair until its log is deleted", async () => {
  await using dir = await tempDir("damage");
  const write = async (path: string, text: string) => {
    await mkdir(dirname(dir.join(path)), { recursive: true });
    await writeFile(dir.join(path), text);
  };
  const look = async () => (await createDamageProbe(dir.path).look(view)).map(({ type, detail = "" }) => type + detail);
  await write(
    "proc/1/mountinfo",
    "2 1 253:0 /etc /etc rw - ext4 /dev/mapper/root rw\n3 1 253:0 /var /var rw - ext4 /dev/mapper/root rw\n",
  );
  await mkdir(dir.join("sys/dev/block"), { recursive: true });
  await symlink("../../devices/virtual/block/dm-0", dir.join("sys/dev/block/253:0"));
  await write("sys/fs/ext4/dm-0/errors_count", "0\n");
  expect(await look()).toEqual([]);
  await write("sys/fs/ext4/dm-0/errors_count", "2\n");
  await write("var/lib/keelson/repair.log", "");
  expect(await look()).toEqual(["FilesystemDamaged/var", "FilesystemRepaired"]);
  await rm(dir.join("var/lib/keelson/repair.log"));
  expect(await look()).toEqual(["FilesystemDamaged/var"]);
});

it("asks the disks hourly and after a change, and keeps the verdict of one that sleeps", async () => {
  let [disks, nowMs, scans] = ["1,2", 0, 0];
  let answer: object = { serial_number: "OLD", smart_status: { passed: false } };
  const probe = createSmartProbe({
    listDisks: () => disks,
    nowMs: () => nowMs,
    smartctl: async (args) => {
      if (args.includes("/dev/sda")) throw new Error("no answer");
      if (args.includes("/dev/sdb")) return JSON.stringify(answer);
      scans++;
      return JSON.stringify({ devices: ["/dev/sda", "/dev/sdb"].map((name) => ({ name, type: "sat" })) });
    },
  });
  const look = async () => {
    await probe.look(view);
    await setImmediate();
    return [scans, ...(await probe.look(view)).map(({ detail }) => detail)];
  };
  expect([await look(), await look()]).toEqual([
    [1, "OLD"],
    [1, "OLD"],
  ]);
  [answer, nowMs] = [{}, 3_600_000];
  expect(await look()).toEqual([2, "OLD"]);
  disks = "1,3";
  expect(await look()).toEqual([3]);
});
