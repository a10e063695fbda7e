import { mkdir, symlink, writeFile } from "node:fs/promises";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { checkBootDriver } from "./boot-drivers.ts";

const DISK = { path: "/dev/sda", bytes: 1e10, model: "", serial: "", transport: "", contents: [] };
const CONTROLLER = "sys/devices/pci0000:00/0000:00:03.0";
const UNIT = `${CONTROLLER}/host0/target0:0:0/0:0:0:0`;

/** Checks a SCSI disk in a live system whose initramfs has the drivers for SATA and USB. */
async function check(driver: string | undefined): Promise<void> {
  await using root = await tempDir("drivers");
  for (const path of [UNIT, "sys/block/sda", "usr/lib/keelson/live"]) await mkdir(root.join(path), { recursive: true });
  const drivers = { all: ["ahci", "lpfc", "usb_storage"], disks: ["ahci", "usb_storage"] };
  await writeFile(root.join("usr/lib/keelson/live/drivers.json"), JSON.stringify(drivers));
  await symlink(root.join(UNIT), root.join("sys/block/sda/device"));
  await symlink("../bus/scsi/drivers/sd", root.join(UNIT, "driver"));
  if (driver !== undefined) await symlink(`../bus/pci/drivers/${driver}`, root.join(CONTROLLER, "driver"));
  await checkBootDriver(DISK, root.path);
}

it.each(["ahci", "usb-storage", undefined])("accepts a disk whose controller has the driver %s", async (driver) => {
  await expect(check(driver)).resolves.toBeUndefined();
});

it("refuses a disk that only the running system can reach", async () => {
  await expect(check("lpfc")).rejects.toThrow("its initramfs lacks the driver lpfc");
});
