// Disks in files, made by sfdisk and mkfs.
import { run } from "@keelson/host/command";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { checkDevices, readRegions } from "../src/contents.ts";
import { describeOtherLosses } from "../src/core/contents.ts";
import { readPartitions } from "../src/table.ts";

const FORMAT = "mkfs.ext4 -qF -L rows -E offset=1048576 disk 4M";
const GPT = `echo 'start=1MiB, size=4MiB, name=data' | sfdisk -q --label gpt disk; ${FORMAT}`;
const MBR = `echo 'start=1MiB, size=4MiB' | sfdisk -q --label dos disk; ${FORMAT}`;
const WHOLE = "mkfs.ext4 -qF -L rows disk";
const DATA = "/dev/disk/by-partlabel/data";

const mounting = (device: string, more = "format: ext4") => `storage: {filesystems: [{device: ${device}, ${more}}]}`;

/** Returns the losses and warnings of an installation on a disk that a script has made. `DISK` in the configuration is its path. */
async function plan(script: string, config: string, isKept = false): Promise<string> {
  await using work = await tempDir("contents");
  await run(["sh", "-ec", `truncate -s 8M disk; ${script}`], { cwd: work.path });
  const path = work.join("disk");
  const [regions, present] = [await readRegions({ path, bytes: 8 << 20 }), await readPartitions(path)];
  const kept = isKept ? present.map((entry) => ({ ...entry, newNumber: 6 })) : [];
  const layout = { own: [], kept, deleted: isKept ? [] : present };
  const warnings = await checkDevices(`variant: fcos\nversion: 1.5.0\n${config.replace("DISK", path)}`, [
    { regions, layout },
  ]);
  return [...describeOtherLosses(regions, layout), ...warnings].join("\n");
}

it.each([
  mounting(DATA),
  mounting("/dev/disk/by-label/rows"),
  'storage: {files: [{path: /etc/fstab, append: [{inline: "LABEL=rows /var/data ext4"}]}]}',
  'systemd: {units: [{name: var-data.mount, contents: "[Mount]\\nWhat=PARTLABEL=data"}]}',
])("refuses to delete the partition of %s", async (config) => {
  await expect(plan(GPT, config)).rejects.toThrow("add --keep data");
  expect(await plan(GPT, config, true)).toBe("");
});

it.each([
  ["only GPT partitions", MBR, mounting("/dev/disk/by-label/rows")],
  ["the disk that the installation would erase", WHOLE, mounting("/dev/disk/by-label/rows")],
  ["gets the number 6", GPT, mounting("DISK1")],
  ["has ext4, not xfs", GPT, mounting(DATA, "format: xfs")],
])("refuses what the first boot could not use: %s", async (why, script, config) => {
  await expect(plan(script, config, true)).rejects.toThrow(why);
});

it.each([
  ["DELETE 1 ext4 rows", MBR, ""],
  ["DELETE the whole disk: ext4 rows", WHOLE, ""],
  [`ERASES ${DATA}`, GPT, mounting(DATA, "format: ext4, wipe_filesystem: true")],
  ["which no disk has", GPT, mounting(`${DATA}-misspelled`)],
])("says in the plan: %s", async (line, script, config) => {
  expect(await plan(script, config, true)).toContain(line);
});
