import { open, realpath } from "node:fs/promises";
import { join } from "node:path";
import { SECTOR_BYTES } from "@keelson/boot/core";
import { ifMissing, pathExists, readOptional } from "@keelson/host/optional";
import type { Disk } from "./core/choice.ts";
import { hasBootCode, isForLoader } from "./core/evidence.ts";
import { readAt } from "./extents.ts";
import { tool } from "./tool.ts";

/** Directory of a live system with its image, its configuration, and the name of its medium. */
export const LIVE_DIRECTORY = "/run/keelson/live";

type TextColumn =
  "model" | "serial" | "wwn" | "tran" | "mountpoint" | "fstype" | "uuid" | "label" | "partlabel" | "parttype";

/** A device of `lsblk --json`. */
interface Device extends Readonly<Record<TextColumn, string | null>> {
  readonly path: string;
  readonly type: string;
  readonly size: number;
  readonly ro: boolean;
  readonly "log-sec": number;
  readonly children?: readonly Device[];
}

/** Returns the disks of this machine. The medium of the live system, and other devices such as loops, are among them only if `named`. */
export async function listDisks(...named: readonly string[]): Promise<Disk[]> {
  if (await pathExists("/run/udev/control")) await tool(["udevadm", "settle"], { check: false });
  const columns =
    "NAME,PATH,TYPE,SIZE,MODEL,SERIAL,WWN,TRAN,RO,LOG-SEC,MOUNTPOINT,FSTYPE,UUID,LABEL,PARTLABEL,PARTTYPE";
  const { blockdevices } = JSON.parse(await tool(["lsblk", "--json", "--bytes", "--output", columns])) as {
    blockdevices: Device[];
  };
  const medium = (await readOptional(join(LIVE_DIRECTORY, "medium")))?.trim();
  return blockdevices.flatMap((device) => {
    const { path, size: bytes, type, children } = device;
    const isMedium = withChildren(device).some((each) => each.path === medium);
    if (!named.includes(path) && (isMedium || type !== "disk" || bytes === 0 || /zram|boot\d$/.test(path))) return [];
    const [model = "", serial = "", transport = ""] = [device.model, device.serial, device.tran].map((text) =>
      text?.trim(),
    );
    const contents = (children ?? (device.fstype ? [device] : [])).map((each) => ({
      name: each.partlabel ?? each.label ?? "",
      type: each.fstype ?? "",
      uuid: each.uuid ?? "",
      partitionType: each.parttype ?? "",
    }));
    const lock = isMedium ? "is the medium of this live system" : lockOf(device);
    const sectors = `has sectors of ${device["log-sec"]} bytes, not ${SECTOR_BYTES}`;
    return {
      path,
      bytes,
      model,
      serial,
      wwn: device.wwn ?? "",
      transport,
      contents,
      obstacle: lock ?? (device["log-sec"] === SECTOR_BYTES ? undefined : sectors),
      isLocked: lock !== undefined,
    };
  });
}

/** Follows the links in a choice that is a path, since lsblk knows a disk only by its device. */
export const resolveChoice = async (choice: string): Promise<string> =>
  choice.startsWith("/") ? await realpath(choice).catch(ifMissing(choice)) : choice;

/** Reports whether the firmware could start an installed system from a disk. */
export async function isBootable(disk: Disk): Promise<boolean> {
  if (isInstaller(disk)) return false;
  return disk.contents.some(isForLoader) || (await isBootableByBios(disk));
}

/** The image of a disc, on a USB drive or as virtual media, is an installer. */
export const isInstaller = ({ contents }: Disk): boolean => contents[0]?.type === "iso9660";

export async function isBootableByBios({ path }: Disk): Promise<boolean> {
  try {
    await using file = await open(path);
    return hasBootCode(await readAt(file, 0, SECTOR_BYTES));
  } catch {
    // The firmware cannot start a disk that cannot be read.
    return false;
  }
}

/** Returns why a disk cannot be written. */
function lockOf(device: Device): string | undefined {
  const user = withChildren(device).find(
    (each) => each.mountpoint !== null || (each !== device && each.type !== "part"),
  );
  if (user?.mountpoint === null && user.path.startsWith("/dev/md"))
    return `is in use by ${user.path}; if that is an old array, stop it with mdadm --stop ${user.path}`;
  if (user !== undefined) return `is in use by ${user.mountpoint ?? user.path}`;
  return device.ro ? "is read-only" : undefined;
}

function withChildren(device: Device): Device[] {
  return [device, ...(device.children ?? []).flatMap(withChildren)];
}
