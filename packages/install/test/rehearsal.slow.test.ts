// The first boot's steps on a data disk in a file.
import { run } from "@keelson/host/command";
import { readConfig } from "@keelson/ignition";
import { findProgram } from "@keelson/image-builder";
import { tempDir } from "@keelson/testkit";
import { assert, describe, expect, it } from "vitest";
import { readRegions } from "../src/contents.ts";
import { Rehearsal } from "../src/rehearsal.ts";

const BYTES = 400 << 20;
const WHOLE = "mkfs.ext4 -qF disk";
const GPT =
  "echo 'start=1MiB, size=4MiB, name=data' | sfdisk -q --label gpt disk; mkfs.ext4 -qF -E offset=1048576 disk 4M";

const formatting = (device: string, more = "format: ext4") => `filesystems: [{device: ${device}, ${more}}]`;
const partitioning = (more: string) => `disks: [{device: DISK, ${more}}]`;
const NEW_PARTITION = partitioning("partitions: [{number: 1, label: data}]");
const WIPED = partitioning("wipe_table: true, partitions: [{label: data}]");
const DATA = "/dev/disk/by-partlabel/data";

/** Returns the warnings for a disk that a script has made. `DISK` in the configuration is its path. */
async function rehearse(script: string, storage: string, isLeft: boolean): Promise<string[]> {
  await using work = await tempDir("rehearsal");
  await run(["sh", "-ec", `truncate -s ${BYTES} disk; ${script}`], { cwd: work.path });
  const path = work.join("disk");
  const { config } = readConfig(`variant: fcos\nversion: 1.5.0\nstorage: {${storage.replaceAll("DISK", path)}}`);
  assert(config !== undefined);
  const rehearsal = new Rehearsal([
    { regions: await readRegions({ path, bytes: BYTES }), keptBy: isLeft ? "--leave" : undefined },
  ]);
  await rehearsal.run(config);
  return rehearsal.warnings;
}

it.each([
  ["", formatting("DISK")],
  [WHOLE, formatting("DISK")],
  [GPT, `${NEW_PARTITION}, ${formatting(DATA)}`],
  [GPT, partitioning("partitions: [{number: 1, size_mib: 6, resize: true}]")],
  ["", `${WIPED}, ${formatting(DATA)}`],
  ["", `${NEW_PARTITION}, ${formatting("DISK1")}`],
  ["", `${NEW_PARTITION}, ${formatting("DISK-part1")}`],
  ["", `luks: [{name: data, device: DISK}], ${formatting("/dev/mapper/data")}`],
])("accepts a disk made by %j for %s", async (script, storage) => {
  expect(await rehearse(script, storage, true)).toEqual([]);
});

it.each([
  ["has ext4, not xfs", WHOLE, formatting("DISK", "format: xfs")],
  ["has ext4, not xfs", GPT, `${WIPED}, ${formatting(DATA, "format: xfs")}`],
  ["has ext4: set wipe_table", WHOLE, NEW_PARTITION],
  ["has ext4, not an encrypted volume", WHOLE, "luks: [{name: data, device: DISK}]"],
  ["there is no room", "", partitioning("partitions: [{label: data, size_mib: 1000}]")],
  ["which no disk has", "", formatting("DISK-missing")],
  ["which no disk has", "", `${NEW_PARTITION}, ${formatting("DISK2")}`],
  ["which no disk has", "", "raid: [{name: data, level: raid1, devices: [DISK, DISK-missing]}]"],
])("foresees that the first boot stops: %s", async (why, script, storage) => {
  await expect(rehearse(script, storage, false)).rejects.toThrow(why);
});

it.each([
  ["wipe_table", GPT, WIPED],
  [
    "wipe_partition_entry",
    GPT,
    partitioning("partitions: [{number: 1, should_exist: false, wipe_partition_entry: true}]"),
  ],
  ["shrinks it", GPT, partitioning("partitions: [{number: 1, size_mib: 2, resize: true}]")],
  ["wipe_filesystem", WHOLE, formatting("DISK", "format: ext4, wipe_filesystem: true")],
  ["wipe_volume", WHOLE, "luks: [{name: data, device: DISK, wipe_volume: true}]"],
  ["the array data", WHOLE, "raid: [{name: data, level: raid0, devices: [DISK]}]"],
])("warns of %s, and refuses it for a disk that is left", async (cause, script, storage) => {
  expect(await rehearse(script, storage, false)).toEqual([expect.stringContaining(cause)]);
  await expect(rehearse(script, storage, true)).rejects.toThrow("--leave keeps");
});

const zero = (size: string) => `dd if=/dev/zero of=disk bs=${size} count=1 conv=notrunc`;

for (const [type, make, damage] of [
  ["ext4", "mkfs.ext4 -qF -b 4096 disk", zero("4K")],
  ["ext4", "mkfs.ext4 -qF -b 1024 disk", zero("4K")],
  ["xfs", "mkfs.xfs -q disk", zero("4K")],
  ["btrfs", "mkfs.btrfs -q disk", "yes | dd of=disk bs=4K seek=16 count=1 conv=notrunc iflag=fullblock"],
] as const) {
  const isMissing = findProgram(`mkfs.${type}`) === undefined;
  if (isMissing) process.stdout.write(`skipped: a damaged file system: mkfs.${type} is not installed\n`);
  describe.skipIf(isMissing)(`a file system of ${make}`, () => {
    const storage = formatting("DISK", `format: ${type}`);

    it.each([true, false])("is not formatted after damage to its start (left: %s)", async (isLeft) => {
      await expect(rehearse(`${make}; ${damage}`, storage, isLeft)).rejects.toThrow(`a damaged ${type} file system`);
    });

    it("is wiped if the configuration says so", async () => {
      const wiping = formatting("DISK", `format: ${type}, wipe_filesystem: true`);
      expect(await rehearse(`${make}; ${damage}`, wiping, false)).toEqual([expect.stringContaining("ERASES")]);
    });

    it("is gone after wipefs", async () => {
      expect(await rehearse(`${make}; wipefs -qa disk`, storage, true)).toEqual([]);
    });

    it("only causes a warning after dd, unless the operator keeps it", async () => {
      expect(await rehearse(`${make}; ${zero("1M")}`, storage, false)).toEqual([expect.stringContaining("ERASES")]);
      await expect(rehearse(`${make}; ${zero("1M")}`, storage, true)).rejects.toThrow("a damaged");
    });

    it("does not keep a new partition in its former space from being formatted", async () => {
      const partition = "echo 'start=128MiB, name=data' | sfdisk -q --wipe always --label gpt disk";
      expect(await rehearse(`${make}; ${partition}`, formatting(DATA), true)).toEqual([]);
    });
  });
}

it("finds a damaged XFS in a partition that has grown", async ({ skip }) => {
  skip(findProgram("mkfs.xfs") === undefined, "mkfs.xfs is not installed");
  const script = `mkfs.xfs -q disk; truncate -s +77M disk; ${zero("4K")}`;
  await expect(rehearse(script, formatting("DISK", "format: xfs"), true)).rejects.toThrow("a damaged xfs file system");
});

it("finds what is erased after a step that would stop the first boot", async () => {
  const storage =
    "filesystems: [{device: DISK-missing, format: ext4}, {device: DISK, format: ext4, wipe_filesystem: true}]";
  await expect(rehearse(WHOLE, storage, true)).rejects.toThrow("--leave keeps");
});
