// Partitions and file systems.
import { deepEqual, equal, match, rejects } from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, symlinkSync } from "node:fs";
import { applyFiles, markActive, mountFilesystems } from "../../src/index.ts";
import { apply, type DiskCase, mounted, read, run, sfdisk, typeOf } from "./guest-tools.ts";

export const PARTITION_CASES: readonly DiskCase[] = [
  {
    name: "creates partitions and file systems with files, and a second run changes nothing",
    disks: [100],
    async run([disk = ""]) {
      const uuid = "8f6a5cb6-3d0f-4e4c-a2b9-0d8f0c7c9c11";
      const storage = {
        disks: [
          {
            device: disk,
            partitions: [
              { label: "data", sizeMiB: 40 },
              { label: "boot", number: 3, sizeMiB: 20, typeGuid: "C12A7328-F81F-11D2-BA4B-00A0C93EC93B" },
              { label: "rest" },
            ],
          },
        ],
        filesystems: [
          { device: "/dev/disk/by-partlabel/data", format: "ext4", label: "data", uuid, path: "/var/data" },
          {
            device: `${disk}3`,
            format: "vfat",
            uuid: "ABCD-1234",
            path: "/var/data/boot",
            mountOptions: ["umask=0077"],
          },
          { device: "/dev/disk/by-partlabel/rest", format: "swap", label: "rest" },
        ],
        files: [{ path: "/var/data/boot/f", contents: { source: "data:,hello" } }],
      };
      equal((await apply(storage)).length, 5);
      const config = read(storage);
      const options = { root: "/tmp/machine", log: () => undefined };
      mkdirSync(options.root);
      {
        await using _mounts = await mountFilesystems(config, options);
        await applyFiles(config, options);
      }
      equal(existsSync("/tmp/machine/var/data/boot"), false);
      const before = run("sfdisk", "-d", disk);
      deepEqual(await apply(storage), []);
      equal(run("sfdisk", "-d", disk), before);
      await mounted(`UUID=${uuid}`, "/tmp/data", () =>
        mounted("UUID=ABCD-1234", "/tmp/data/boot", () => equal(readFileSync("/tmp/data/boot/f", "utf8"), "hello")),
      );
      deepEqual(
        [1, 2, 3].map((n) => typeOf(`${disk}${n}`)),
        ["ext4", "swap", "vfat"],
      );
    },
  },
  {
    name: "keeps what matches, and replaces what differs only with the flag for it",
    disks: [64],
    async run([disk = ""]) {
      sfdisk(disk, 'label: gpt\nstart=1MiB, size=20MiB, name="old"\nstart=21MiB, size=10MiB\n');
      run("mkfs.ext4", "-q", "-L", "old", `${disk}1`);
      const partition = { number: 1, sizeMiB: 30 };
      const disks = (rest: object) => ({ disks: [{ device: disk, partitions: [{ ...partition, ...rest }] }] });
      const before = run("sfdisk", "-d", disk);
      await rejects(apply(disks({ label: "new" })), /partition 1 \(old\) exists and .* set wipePartitionEntry/);
      await rejects(apply(disks({ shouldExist: true })), /has 20 MiB, not 30: set resize/);
      const filesystem = (rest: object) => ({ filesystems: [{ device: `${disk}1`, format: "ext4", ...rest }] });
      await rejects(apply(filesystem({ label: "new" })), /has the label "old", not "new": set wipeFilesystem/);
      await rejects(apply(filesystem({ format: "vfat" })), /has ext4, not vfat: set wipeFilesystem/);
      deepEqual(await apply(filesystem({ label: "old" })), []);
      equal(run("sfdisk", "-d", disk), before);
      await apply(filesystem({ label: "new", wipeFilesystem: true }));
      match(run("blkid", "-p", `${disk}1`), /LABEL="new"/);
      await rejects(apply(filesystem({ format: "xfs", wipeFilesystem: true })), /mkfs.xfs is not on this system: use/);
      await markActive(disk);
      await apply(disks({ label: "new", wipePartitionEntry: true }));
      match(run("sfdisk", "-d", "--label-nested", "dos", disk), /type=ee, bootable/);
      match(run("sfdisk", "-d", disk), /start= +63488, size= +61440,.*name="new"/);
    },
  },
  {
    name: "changes a disk of which another partition is mounted, but not that one",
    disks: [64],
    async run([disk = ""]) {
      sfdisk(disk, "label: gpt\nstart=1MiB, size=20MiB\n");
      run("mkfs.ext4", "-q", `${disk}1`);
      const disks = (partition: object, rest: object = {}) => ({
        disks: [{ device: disk, partitions: [partition], ...rest }],
      });
      await mounted(`${disk}1`, "/tmp/used", async () => {
        const resize = { number: 1, sizeMiB: 30, resize: true };
        await rejects(apply(disks(resize)), /partition 1 of .* cannot be changed: .* is mounted at \/tmp\/used/);
        await rejects(apply(disks(resize, { wipeTable: true })), /cannot be changed: .* is mounted/);
        await rejects(
          apply({ filesystems: [{ device: `${disk}1`, format: "vfat", wipeFilesystem: true }] }),
          /cannot be changed: .* is mounted/,
        );
        await apply(disks({ number: 2, sizeMiB: 10 }));
        equal(readFileSync(`/sys/class/block/${disk.slice(5)}2/size`, "utf8"), "20480\n");
      });
      await apply(disks({ number: 1, sizeMiB: 20, resize: true }));
    },
  },
  {
    name: "replaces other content of a disk only with wipeTable",
    disks: [32],
    async run([disk = ""]) {
      const disks = (rest: object) => ({ disks: [{ device: disk, partitions: [{ number: 1 }], ...rest }] });
      run("mkfs.ext4", "-q", disk);
      await rejects(apply(disks({})), /has ext4: set wipeTable/);
      run("wipefs", "-aq", disk);
      sfdisk(disk, "label: dos\nstart=1MiB\n");
      await rejects(apply(disks({})), /has a partition table other than GPT: set wipeTable/);
      await apply(disks({ wipeTable: true }));
      match(run("sfdisk", "-d", disk), /label: gpt[^]*1 : start= +2048, size= +63455,/);
    },
  },
  {
    name: "refuses the disk with the running system, whatever it is called",
    disks: [32],
    async run([disk = ""]) {
      sfdisk(disk, "label: gpt\nstart=1MiB, size=10MiB\n");
      run("mkfs.ext4", "-q", `${disk}1`);
      symlinkSync(disk, "/tmp/link");
      const { major, minor } =
        /(?<major>\d+):(?<minor>\d+)/.exec(readFileSync(`/sys/class/block/${disk.slice(5)}/dev`, "utf8"))?.groups ?? {};
      run("mknod", "/tmp/node", "b", major ?? "", minor ?? "");
      await mounted(`${disk}1`, "/sysroot", async () => {
        const refused = /the disk with the running system/;
        for (const device of [disk, "/tmp/link", "/tmp/node"])
          await rejects(apply({ disks: [{ device, wipeTable: true }] }), refused);
        await rejects(apply({ filesystems: [{ device: `${disk}1`, format: "vfat", wipeFilesystem: true }] }), refused);
      });
    },
  },
  {
    name: "formats and reuses a data partition beside Keelson OS, and none of a system",
    disks: [32],
    async run([disk = ""]) {
      const names = ["bios", "esp", "keelson-bootlog", "root", "keelson-config", "data"];
      const on = (number: number) => ({ filesystems: [{ device: `${disk}${number}`, format: "ext4" }] });
      const refused = /the disk with the running system/;
      const boot = (prefix: string, use: () => Promise<void>) => {
        run("udevadm", "settle");
        sfdisk(disk, `label: gpt\n${names.map((name) => `size=4MiB, name=${prefix}${name}\n`).join("")}`);
        run("udevadm", "settle");
        run("mkfs.ext4", "-qF", `${disk}4`);
        return mounted(`${disk}4`, "/sysroot", use);
      };
      await boot("other-", () => rejects(apply(on(6)), refused));
      await boot("", async () => {
        for (const number of [1, 2, 3, 4, 5]) await rejects(apply(on(number)), refused);
        await rejects(apply({ disks: [{ device: disk, wipeTable: true }] }), refused);
        await apply(on(6));
        equal(typeOf(`${disk}6`), "ext4");
        deepEqual(await apply(on(6)), []);
      });
    },
  },
  {
    name: "changes nothing if a program is missing",
    disks: [32],
    async run([device = ""]) {
      const disks = [{ device, partitions: [{ number: 1 }] }];
      await rejects(
        apply({ disks, filesystems: [{ device: `${device}1`, format: "xfs" }] }),
        /mkfs.xfs is not on this/,
      );
      equal(existsSync(`${device}1`), false);
    },
  },
];
