import { existsSync } from "node:fs";
import { readlink } from "node:fs/promises";
import { basename } from "node:path";
import type { MachineFinding, Probe } from "@keelson/fleet/internal";
import { parseMountTable, readKernelFile } from "@keelson/host/proc";
import { describeDamagedFiles, FILES_REPORT } from "@keelson/update/client";

/** image/initramfs/init writes the output of fsck here. */
const REPAIR_LOG = "/var/lib/keelson/repair.log";

/** Creates the check for file systems with errors, for a repair at boot, and for damaged files of the OS. Tests pass another `root`. */
export function createDamageProbe(root = ""): Probe {
  async function look(): Promise<MachineFinding[]> {
    const found = await findErrors(root);
    if (existsSync(root + REPAIR_LOG)) {
      const message = `its file system was damaged and has been repaired, so files may be lost; read ${REPAIR_LOG}, check the disk and the data of your services, and then delete that file`;
      found.push({ type: "FilesystemRepaired", severity: "problem", message });
    }
    const message = await describeDamagedFiles(readKernelFile(`${root}/proc/cmdline`), root + FILES_REPORT);
    return message === undefined ? found : [...found, { type: "OsFilesDamaged", severity: "problem", message }];
  }
  return { name: "its file systems", everyMs: 30_000, look };
}

/** ext4 counts its errors in the superblock, until fsck has repaired them. */
async function findErrors(root: string): Promise<MachineFinding[]> {
  // A container's directories are on the disks of its host.
  if (existsSync(`${root}/run/systemd/container`)) return [];
  const mounts = parseMountTable(readKernelFile(`${root}/proc/1/mountinfo`)).filter(({ type }) =>
    /^ext[234]$/.test(type),
  );
  const found: MachineFinding[] = [];
  for (const [number, same] of Map.groupBy(mounts, (mount) => mount.number)) {
    // The kernel's name of a device, such as dm-0, can differ from the one that was mounted.
    const name = basename(await readlink(`${root}/sys/dev/block/${number}`).catch(() => ""));
    const { mount = "", device = "" } = same.find((one) => one.mount === "/var") ?? same[0] ?? {};
    if (Number(readKernelFile(`${root}/sys/fs/ext4/${name}/errors_count`)) === 0) continue;
    const message = `the file system at ${mount} has errors; look for their cause with osctl logs kernel, and reboot to have it checked, or unmount it and run e2fsck -f ${device}`;
    found.push({ type: "FilesystemDamaged", detail: mount, severity: "problem", message });
  }
  return found;
}
