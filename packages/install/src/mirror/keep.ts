// Decides which disk a mirror continues with, after its disks have gone separate ways.
import { rm } from "node:fs/promises";
import { ESP_PATHS, lockMirror, MountedEsp, PARTITION_NAMES, readStamp, writeEpoch } from "@keelson/boot";
import { MIRROR_PATHS } from "@keelson/boot/mirror";
import { readRegions } from "../contents.ts";
import { chooseDisk, describeDisk } from "../core/choice.ts";
import { InstallError } from "../core/errors.ts";
import { listDisks, resolveChoice } from "../disks.ts";
import { mount } from "../layers/devices.ts";
import { tool } from "../tool.ts";
import { findDiskOf, requireMirror, setOwnEpoch } from "./running.ts";

/** The ESPs are mounted after the boot, or when somebody asks. */
export const mountEsps = () => tool(["systemctl", "start", "keelson-esp@0", "keelson-esp@1"]);

/** Marks the only running disk as outdated, so that the other one wins whenever it is back. */
export async function yieldToOtherDisk(): Promise<void> {
  await mountEsps();
  using _lock = await lockMirror();
  const mirror = requireMirror();
  if (mirror.halves.every(({ state }) => state !== "missing"))
    throw new InstallError("both disks of the mirror are in use");
  await setOwnEpoch(mirror, 0);
}

/**
 * Makes the data of a disk the one that counts, and returns what the operator has to do next.
 *
 * @param knownEpoch the highest epoch that the cluster has seen, which an absent disk may have
 * @throws {InstallError}
 */
export async function keepDisk(given: string, knownEpoch: number): Promise<string> {
  await mountEsps();
  using _lock = await lockMirror();
  const [mirror, choice] = [requireMirror(), await resolveChoice(given)];
  const disk = chooseDisk(
    (await listDisks(choice)).map((each) => ({ ...each, obstacle: undefined })),
    choice,
  );
  const running = await Promise.all(mirror.halves.map(findDiskOf));
  if (!running.includes(undefined))
    throw new InstallError("both disks of the mirror are in use, so there is nothing to choose");
  const epoch = Math.max(mirror.epoch, knownEpoch) + 1;
  if (running.includes(disk.path)) {
    await setOwnEpoch(mirror, epoch);
    await rm(MIRROR_PATHS.unconfirmed, { force: true });
    return `The machine continues with the data on ${describeDisk(disk)}. To mirror it again, run osctl disks replace.`;
  }
  const partition = (await readRegions(disk)).find(({ name }) => name === PARTITION_NAMES.esp);
  const foreign = new InstallError(`${describeDisk(disk)} has never been a disk of this mirror`);
  if (partition === undefined) throw foreign;
  {
    await using mounted = await mount(partition.path);
    const esp = new MountedEsp(mounted.path);
    if (readStamp(await esp.read(ESP_PATHS.grubenv))?.mirror !== mirror.uuid) throw foreign;
    await writeEpoch(esp, epoch);
  }
  await setOwnEpoch(mirror, 0);
  return `Reboot the machine. It then continues with the data on ${describeDisk(disk)}, and leaves the other disk untouched.`;
}
