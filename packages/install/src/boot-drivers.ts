// A live system has all drivers of its image, but the installed system must find its disk with those of the initramfs.
import { basename, join } from "node:path";
import { readLiveDrivers } from "@keelson/image-builder/internal";
import { type Disk, describeDisk } from "./core/choice.ts";
import { DRIVER_OF, hasDriver } from "./core/drivers.ts";
import { InstallError } from "./core/errors.ts";
import { tool } from "./tool.ts";

/**
 * Checks that the image of this live system can boot from a disk. A disk whose driver is unknown passes.
 *
 * @param root the root directory of the live system
 * @throws {InstallError}
 */
export async function checkBootDriver(disk: Disk, root = "/"): Promise<void> {
  const drivers = await readLiveDrivers(root);
  const directory = join(root, "sys/block", basename(disk.path));
  const printed = await tool(["sh", "-c", `${DRIVER_OF}\ndriver_of "$1"`, "sh", directory]);
  const [, driver] = printed.trim().split(" ");
  if (drivers === undefined || driver === undefined || hasDriver(drivers.disks, driver)) return;
  throw new InstallError(
    `Keelson OS could not boot from ${describeDisk(disk)}, because its initramfs lacks the driver ${driver}. Install on another disk, or add the driver to initramfs/disks.txt in an image of your own`,
  );
}
