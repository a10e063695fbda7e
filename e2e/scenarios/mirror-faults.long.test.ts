// The disks of a mirror fail in part. Each boot combines several faults of one disk, and begins with a power cut.
// packages/boot/test/partial-failures.slow.test.ts simulates all combinations.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { ESP_PATHS } from "@keelson/boot";
import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { TABLE_SECTOR } from "../harness/disk-faults.ts";
import { whyNot } from "../harness/kinds.ts";
import { whyNoLan } from "../harness/lan.ts";
import { LoneMirror } from "../harness/lone-mirror.ts";
import { kernelArguments } from "../harness/named-cluster.ts";
import { Releases } from "../harness/releases.ts";
import { STEP_MS } from "../harness/server.ts";
import { ROOT } from "../harness/tools.ts";

const reason = whyNot("qemu") ?? (await whyNoLan());
if (reason !== undefined) process.stdout.write(`skipped: partial failures of a mirror: ${reason}\n`);

const FIRST = "S4X1";
const SECOND = "S4X2";
const THIRD = "S4X3";
const FOURTH = "S4X4";

describe.skipIf(reason !== undefined)("a mirror", { timeout: scaled(2 * STEP_MS) }, () => {
  const variant = { flavor: "metal", kernelArguments: kernelArguments() } as const;
  const parts = new AsyncDisposableStack();
  let releases: Releases;
  let machine: LoneMirror;
  /** Where each disk has the file /var/table, which only the test reads and writes. */
  let tableSector: number;
  /** Where each disk has the file /var/archive, which nobody reads or writes again. */
  let archiveSector: number;
  let hasFailed = false;

  /** Creates a file, and returns the sector of each disk at which it begins. */
  async function createFile(path: string): Promise<number> {
    const extents = await machine.sh(`head -c 64K /dev/zero >${path}; sync; filefrag -e -b512 ${path}`);
    return await machine.mapOf(FIRST).findData(Number(/^ *0: +0\.\. +\d+: +(\d+)/m.exec(extents)?.[1]));
  }

  /** Waits for a problem of a disk, and checks that no problem names the intact one. */
  async function expectProblem(type: string, serial: string, text: string, intact: string): Promise<void> {
    const problems = await machine.untilProblem(new RegExp(`^${type}: .*serial number ${serial} .*${text}`));
    expect(problems.join("\n")).not.toContain(intact);
  }

  const replace = (serial: string) =>
    machine.server.output(`osctl mirror replace --yes serial=${serial}; echo exit $?`);

  beforeAll(
    async () => {
      releases = parts.use(await Releases.create());
      const { image } = await releases.publishWithImage("1.0.0", variant);
      const options = { clone: ROOT, image, served: releases.root, serials: [FIRST, SECOND] } as const;
      machine = parts.use(await LoneMirror.install(options));
    },
    scaled(2 * STEP_MS),
  );
  afterAll(() => parts.disposeAsync(), scaled(STEP_MS));
  // Each step continues the one before it.
  beforeEach(({ skip, onTestFailed }) => {
    skip(hasFailed);
    onTestFailed(() => void (hasFailed = true));
  });

  it("boots on BIOS when GRUB's script is unreadable on the first disk", async () => {
    const unreadable = await machine.mapOf(FIRST).findFile(ESP_PATHS.grubConfig);
    await machine.boot("bios", { [FIRST]: { unreadable }, [SECOND]: {} });
    await expectProblem("BootPartitionFailing", FIRST, "damaged", SECOND);
    tableSector = await createFile("/var/table");
    archiveSector = await createFile("/var/archive");
  });

  it("boots on UEFI and stays writable when the first disk is write-protected", async () => {
    await machine.boot("uefi", { [FIRST]: { isWriteProtected: true }, [SECOND]: {} });
    await expectProblem("RaidDegraded", FIRST, "is write-protected", SECOND);
  });

  it("boots on UEFI when the kernel is unreadable on the second disk, which then loses a write of data", async () => {
    // The first disk has missed a boot. So GRUB prefers the second one, and falls back to an ESP that lags behind.
    const map = machine.mapOf(SECOND);
    const unreadable = await map.findBootFile(1, "vmlinuz");
    const unwritable = [tableSector, ...(await map.findUnusedEsp())];
    const spare = { unwritable: [await map.findData(0)] };
    // The first attempt at a replacement reads this sector three times. The fourth read is that of osctl mirror check.
    const hidden = { unreadableOnce: Array.from({ length: 4 }, () => archiveSector) };
    await machine.boot("uefi", { [SECOND]: { unreadable, unwritable }, [FIRST]: hidden, [THIRD]: spare });
    expect(await machine.server.serial()).toContain("keelson-1 cannot be loaded");
    await machine.sh("mdadm --wait /dev/md127 || :; grep -F '[UU]' /proc/mdstat");
    await machine.sh("yes row | head -c 64K | dd of=/var/table conv=notrunc,fsync status=none");
    await expectProblem("DiskFailing", SECOND, "bad sector", FIRST);
  });

  it("updates although that disk cannot store the new kernel", async () => {
    // A machine refuses to look for an update until its health check after the boot has ended.
    await machine.untilVersion("1.0.0");
    const initramfsInit = `${await readFile(join(ROOT, "image/initramfs/init"), "utf8")}# 2.0.0\n`;
    await releases.publish("2.0.0", { ...variant, initramfsInit });
    await machine.sh("osctl update check");
    await machine.untilVersion("2.0.0");
    await machine.expectRows();
    await expectProblem("BootPartitionFailing", SECOND, "EIO", FIRST);
  });

  it("keeps that disk in the array while the other one cannot read a sector", async () => {
    expect(await replace(THIRD)).toMatch(new RegExp(`${SECOND} must stay in place.*\\s+exit 1`));
    await machine.sh("grep -F '[UU]' /proc/mdstat");
    await machine.untilProblem(new RegExp(`^DiskFailing: .*${FIRST} has sectors that cannot be read`));
  });

  it("says that the disk can be taken out once the kernel has restored that sector", async () => {
    const output = await machine.sh("osctl mirror check");
    expect(output).toContain("the kernel tries to restore it");
    expect(output).toContain(`${SECOND} can be taken out`);
  });

  it("lets a new disk take the place of that disk, and reports that the new one loses writes, too", async () => {
    expect(await replace(THIRD)).toContain(`It takes the place of the disk with serial number ${SECOND}`);
    await expectProblem("DiskFailing", THIRD, "bad sector", FIRST);
    expect(await machine.sh("grep -c row /var/table")).toBe("16384");
  });

  it("boots on BIOS past an unreadable partition table, initramfs and md superblock", async () => {
    // Between two changes, both ESPs have the same generation. GRUB then prefers the one that it finds first.
    await machine.sh("flock /run/keelson/mirror/lock systemctl stop updated");
    const map = machine.mapOf(THIRD);
    const unreadable = [...(await map.findBootFile(2, "initramfs")), await map.findSuperblock()];
    const script = await machine.mapOf(FIRST).findFile(ESP_PATHS.grubConfig);
    await machine.boot("bios", {
      [SECOND]: { unreadable: [TABLE_SECTOR] },
      [THIRD]: { unreadable },
      [FIRST]: { unreadable: [tableSector, ...script] },
      [FOURTH]: {},
    });
    expect(await machine.server.serial()).toContain("Kernel panic");
    await machine.untilProblem(new RegExp(`^RaidDegraded: .*${THIRD} has failed`));
  });

  it("restores an unreadable script and damaged kernels on the only disk", async () => {
    await machine.sh("systemctl start keelson-esp@0 keelson-esp@1");
    await machine.sh(`for file in /run/keelson/mirror/?/esp/keelson/*/vmlinuz; do echo damaged >"$file"; done; sync`);
    expect(await replace(FIRST)).toMatch(/are restored\s+exit 0/);
    expect(await machine.sh("osctl mirror check-boot-files")).toBe("");
  });

  it.each([
    ["GRUB for BIOS", "bs=440"],
    ["the partition table", "bs=512 seek=1"],
  ])("finds that %s is damaged, and restores it", async (part, place) => {
    const disk = `/dev/$(lsblk -dno NAME,SERIAL | sed -n 's/ *${FIRST}$//p')`;
    await machine.sh(`dd if=/dev/zero of=${disk} ${place} count=1 conv=notrunc,fsync status=none`);
    expect(await machine.server.output("osctl mirror check-boot-files")).toContain(`${part} is damaged`);
    expect(await replace(FIRST)).toMatch(/are restored\s+exit 0/);
    expect(await machine.sh("osctl mirror check-boot-files")).toBe("");
  });

  it("does not call a copy complete that could not read its source", async () => {
    await replace(FOURTH);
    await machine.sh("mdadm --wait /dev/md127 || :");
    // The copy of the ESP has passed over the sectors of the old script.
    expect(await machine.sh("osctl mirror check-boot-files")).toBe("");
    for (const serial of [FIRST, FOURTH]) await expectProblem("DiskFailing", serial, "no other disk has", THIRD);
  });
});
