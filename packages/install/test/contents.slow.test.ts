// Disks in files, made by sfdisk and mkfs.
import { open } from "node:fs/promises";
import { run } from "@keelson/host/command";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { checkDevices } from "../src/configured-devices.ts";
import { readRegions } from "../src/contents.ts";
import { describeOtherLosses } from "../src/core/contents.ts";
import { readPartitions } from "../src/table.ts";

const FORMAT = "mkfs.ext4 -qF -L rows -E offset=1048576 disk 4M";
const GPT = `echo 'start=1MiB, size=4MiB, name=data' | sfdisk -q --label gpt disk; ${FORMAT}`;
/** With small blocks, a partition of this size has a backup superblock. */
const DAMAGED = `echo 'start=1MiB, size=12MiB, name=data' | sfdisk -q --label gpt disk
  mkfs.ext4 -qF -b 1024 -E offset=1048576 disk 12M; dd if=/dev/zero of=disk bs=4K seek=256 count=1 conv=notrunc`;
const MBR = `echo 'start=1MiB, size=4MiB' | sfdisk -q --label dos disk; ${FORMAT}`;
const WHOLE = "mkfs.ext4 -qF -L rows disk";
const BTRFS_MAGIC = "printf _BHRfS_M | dd of=disk bs=1 seek=65600 conv=notrunc";
const HEAD = "variant: fcos\nversion: 1.5.0\n";
const DATA = "/dev/disk/by-partlabel/data";

const mounting = (device: string, more = "format: ext4") => `storage: {filesystems: [{device: ${device}, ${more}}]}`;

/** Returns the losses and warnings of an installation on a disk that a script has made. `DISK` in the configuration is its path. */
async function plan(script: string, config: string, isKept = false): Promise<string> {
  await using work = await tempDir("contents");
  await run(["sh", "-ec", `truncate -s 16M disk; ${script}`], { cwd: work.path });
  const path = work.join("disk");
  const regions = await readRegions({ path, bytes: 16 << 20 });
  const present = await readPartitions(path);
  const kept = isKept ? present.map((entry) => ({ ...entry, newNumber: 6 })) : [];
  const layout = { own: [], kept, deleted: isKept ? [] : present };
  const machine = { isLive: false, targets: [{ regions, layout }], erased: [], unchanged: [] };
  const warnings = await checkDevices(`${HEAD}${config.replace("DISK", path)}`, machine);
  return [...describeOtherLosses(regions, layout), ...warnings].join("\n");
}

it.each([
  mounting(DATA),
  mounting("/dev/disk/by-label/rows"),
  'storage: {files: [{path: /etc/fstab, append: [{inline: "LABEL=rows /var/data ext4"}]}]}',
  'storage: {files: [{path: /etc/fstab, append: [{inline: "none /var/data xfs logdev=/dev/disk/by-partlabel/data,noatime"}]}]}',
  'systemd: {units: [{name: var-data.mount, contents: "[Mount]\\nWhat=PARTLABEL=data"}]}',
])("refuses to delete the partition of %s", async (config) => {
  await expect(plan(GPT, config)).rejects.toThrow("add --keep data");
  expect(await plan(GPT, config, true)).toBe("");
});

it("checks the disks of a merged file, unless that must be downloaded", async () => {
  const child = { ignition: { version: "3.0.0" }, storage: { filesystems: [{ device: DATA, format: "ext4" }] } };
  const merging = (resource: object) => `ignition: {config: {merge: [${JSON.stringify(resource)}]}}`;
  const embedded = merging({ inline: JSON.stringify(child) });
  await expect(plan(GPT, embedded)).rejects.toThrow("add --keep data");
  expect(await plan(GPT, embedded, true)).toBe("");
  expect(await plan(GPT, merging({ source: "http://127.0.0.1:1/disks.ign" }))).toContain("downloads other files");
});

it.each([
  ["only GPT partitions", MBR, mounting("/dev/disk/by-label/rows")],
  ["the disk that the installation would erase", WHOLE, mounting("/dev/disk/by-label/rows")],
  ["gets the number 6", GPT, mounting("DISK1")],
  ["has ext4, not xfs", GPT, mounting(DATA, "format: xfs")],
  ["a damaged ext4", DAMAGED, mounting(DATA)],
  ["--keep keeps", GPT, mounting(DATA, "format: ext4, wipe_filesystem: true")],
])("refuses what the first boot could not use: %s", async (why, script, config) => {
  await expect(plan(script, config, true)).rejects.toThrow(why);
});

it.each([
  ["DELETE 1 ext4 rows", MBR, ""],
  ["DELETE the whole disk: ext4 rows", WHOLE, ""],
  ["DELETE the whole disk: unknown content", `${GPT}; dd if=/dev/zero of=disk bs=1M count=1 conv=notrunc`, ""],
  ["DELETE the whole disk: several file systems", `${WHOLE}; ${BTRFS_MAGIC}`, ""],
  ["which no disk has", GPT, mounting(`${DATA}-misspelled`)],
])("says in the plan: %s", async (line, script, config) => {
  expect(await plan(script, config, true)).toContain(line);
});

it.each([
  [
    "my data",
    String.raw`storage: {files: [{path: /etc/fstab, contents: {inline: 'LABEL=my\040data /var/data ext4'}}]}`,
  ],
  ["my data", 'systemd: {units: [{name: var-data.mount, contents: "[Mount]\\nWhat=LABEL=my data"}]}'],
  ["Dätä", mounting("/dev/disk/by-label/Dätä")],
])("recognizes the label %s in %s", async (label, config) => {
  await expect(plan(GPT.replace("rows", `'${label}'`), config)).rejects.toThrow("add --keep data");
});

it("refuses a missing data disk in a live system", async () => {
  const machine = { isLive: true, targets: [], erased: [], unchanged: [] };
  await expect(checkDevices(HEAD + mounting("/dev/disk/by-id/missing"), machine)).rejects.toThrow("which no disk has");
});

it("lets the configuration use an erased disk only if it wipes that disk anyway", async () => {
  await using work = await tempDir("contents");
  await run(["sh", "-ec", `truncate -s 16M disk; ${GPT}`], { cwd: work.path });
  const path = work.join("disk");
  const layout = { own: [], kept: [], deleted: await readPartitions(path) };
  const erased = [{ regions: await readRegions({ path, bytes: 16 << 20 }), layout }];
  const check = (isWiped: boolean) => {
    const disks = `disks: [{device: ${path}, wipe_table: ${isWiped}, partitions: [{label: data}]}]`;
    const config = `${HEAD}storage: {${disks}, filesystems: [{device: ${DATA}, format: xfs}]}`;
    return checkDevices(config, { isLive: true, targets: [], erased, unchanged: [] });
  };
  expect(await check(true)).toEqual([]);
  await expect(check(false)).rejects.toThrow("the installation would erase");
});

/** Makes a disk in a file with a script, and returns it as the installer would change it. */
async function makeDisk(directory: string, script: string, isKept: boolean) {
  await run(["sh", "-ec", `mkdir -p "$0"; cd "$0"; truncate -s 16M disk; ${script}`, directory]);
  const path = `${directory}/disk`;
  if (script.includes(MEMBER)) await writeArraySuperblock(path);
  const present = await readPartitions(path);
  const kept = isKept ? present.map((entry) => ({ ...entry, newNumber: 6 })) : [];
  return {
    regions: await readRegions({ path, bytes: 16 << 20 }),
    layout: { own: [], kept, deleted: isKept ? [] : present },
  };
}

const MEMBER = "echo 'start=1MiB, size=6MiB, name=half' | sfdisk -q --label gpt disk";
const FIRST_MEMBER = `${MEMBER}; mkfs.ext4 -qF -L rows -E offset=2097152 disk 4M`;

/** Makes the partition of {@link MEMBER} a member of the array `data`, in the format 1.2. mdadm would need the kernel's driver. */
async function writeArraySuperblock(path: string): Promise<void> {
  const superblock = Buffer.alloc(256);
  superblock.writeUInt32LE(0xa92b4efc, 0);
  superblock.writeUInt32LE(1, 4);
  superblock.fill(0xab, 16, 32);
  superblock.write("any:data", 32);
  superblock.writeUInt32LE(2_048, 128);
  superblock.writeUInt32LE(8, 144);
  const sum = new Uint32Array(superblock.buffer).reduce((total, word) => total + word, 0);
  superblock.writeUInt32LE((sum % 2 ** 32) + Math.floor(sum / 2 ** 32), 216);
  await using file = await open(path, "r+");
  await file.write(superblock, 0, superblock.length, (1 << 20) + 4_096);
}

it.each([
  "/dev/md/data",
  "/dev/md127",
  "/dev/disk/by-id/md-name-any:data",
  "/dev/disk/by-id/md-uuid-abababab:abababab:abababab:abababab",
  "/dev/disk/by-label/rows",
])("keeps all members of the array that is used as %s", async (device) => {
  await using work = await tempDir("contents");
  const first = await makeDisk(work.join("first"), FIRST_MEMBER, true);
  const check = async (isKept: boolean, more?: string) => {
    const second = await makeDisk(work.join(`second-${isKept}`), MEMBER, isKept);
    const machine = { isLive: true, targets: [first, second], erased: [], unchanged: [] };
    return await checkDevices(HEAD + mounting(`"${device}"`, more), machine);
  };
  await expect(check(false)).rejects.toThrow(/a partition of that array.*add --keep half/);
  expect(await check(true)).toEqual([]);
  await expect(check(true, "format: ext4, wipe_filesystem: true")).rejects.toThrow("--keep keeps");
});

it("deletes an old array that the configuration does not use, or makes again elsewhere", async () => {
  await using work = await tempDir("contents");
  const targets = [await makeDisk(work.join("old"), FIRST_MEMBER, false)];
  const unchanged = [await makeDisk(work.join("new"), "", false)];
  const check = (config: string) => checkDevices(HEAD + config, { isLive: true, targets, erased: [], unchanged });
  expect(await check(mounting("/dev/md/other"))).toEqual([]);
  const raid = `raid: [{name: data, level: raid0, devices: [${work.join("new/disk")}]}]`;
  expect(await check(`storage: {${raid}, filesystems: [{device: /dev/md/data, format: ext4}]}`)).toEqual([]);
});

it("refuses to wipe the file system inside an encrypted partition that is kept", async () => {
  await using work = await tempDir("contents");
  const disk = await makeDisk(work.join("one"), GPT, true);
  const signature = { type: "crypto_LUKS", label: "", uuid: "" };
  const targets = [
    { ...disk, regions: disk.regions.map((region) => (region.number ? { ...region, signature } : region)) },
  ];
  const check = (isWiped: boolean) => {
    const luks = `luks: [{name: data, device: ${DATA}, key_file: {inline: key}}]`;
    const config = `storage: {${luks}, filesystems: [{device: /dev/mapper/data, format: ext4, wipe_filesystem: ${isWiped}}]}`;
    return checkDevices(HEAD + config, { isLive: true, targets, erased: [], unchanged: [] });
  };
  expect(await check(false)).toEqual([]);
  await expect(check(true)).rejects.toThrow("--keep keeps");
});

it("checks both of two partitions with one name", async () => {
  await using work = await tempDir("contents");
  const first = await makeDisk(work.join("first"), GPT, true);
  const second = await makeDisk(work.join("second"), GPT, false);
  const left = { isLive: true, targets: [], erased: [], unchanged: [first, { ...second, keptBy: "--leave" as const }] };
  const wiping = mounting(DATA, "format: ext4, wipe_filesystem: true");
  await expect(checkDevices(HEAD + wiping, left)).rejects.toThrow("--leave keeps");
  await expect(checkDevices(HEAD + mounting(DATA), left)).rejects.toThrow("a boot could take either");
  const mirror = { isLive: true, targets: [first, second], erased: [], unchanged: [] };
  await expect(checkDevices(HEAD + mounting(DATA), mirror)).rejects.toThrow("would delete that partition");
});

it("explains how to keep the data partition of an old system disk", async () => {
  await using work = await tempDir("contents");
  const script = `${GPT}; echo 'start=5MiB, size=1MiB, name=keelson-bootlog' | sfdisk -q --append disk`;
  const machine = { isLive: true, targets: [], erased: [await makeDisk(work.path, script, false)], unchanged: [] };
  await expect(checkDevices(HEAD + mounting(DATA), machine)).rejects.toThrow(/sfdisk --delete \S+ 2 and use --leave/);
});
