// Checks that each disk of the running mirror could boot the machine alone. md checks only the data of the array.
import { readdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import {
  findDamage,
  listMountedSlots,
  lockMirror,
  MountedEsp,
  readKnownLoaders,
  SECTOR_BYTES,
  type Slot,
} from "@keelson/boot";
import { type MirrorStatus, slotPaths } from "@keelson/boot/mirror";
import { readOptional } from "@keelson/host/optional";
import { formatErrorChain } from "@keelson/types";
import { InstallError } from "../core/errors.ts";
import { readAt } from "../extents.ts";
import { ENTRIES_AT } from "../table.ts";
import { tool } from "../tool.ts";
import { saveBiosCode, verifyBiosCode } from "./bios-code.ts";
import { BOOT_PARTITIONS, openUncached, readBootPartition } from "./boot-partitions.ts";
import { writeEpochCopy } from "./epoch-copy.ts";
import { hasIntactTable } from "./primary-table.ts";
import { findDiskOf, mountEsps, requireMirror } from "./running.ts";

/** The start of a root partition, with md's superblock, bitmap and list of bad blocks. */
const METADATA_BYTES = 1 << 20;

/**
 * Reads the boot files and md's metadata on both disks, and leaves the results for fleetd. Returns the mirror with
 * these results.
 */
export async function checkBootFiles(): Promise<MirrorStatus> {
  const { halves } = requireMirror();
  await mountEsps();
  await saveCopies();
  for (const { slot, device } of halves) {
    if (device !== undefined) await checkMetadata(slot, device);
    // The lock would hold up updates, so the first look goes without it.
    if ((await findDamageOn(slot)) === undefined) await recordDamage(slot, undefined);
    else await confirmDamage(slot);
  }
  return requireMirror();
}

/**
 * Updates the spare copies of the BIOS boot code and of the epoch. Errors are ignored, because the checks report a
 * failing disk.
 */
async function saveCopies(): Promise<void> {
  using _lock = await lockMirror();
  const { halves, uuid, epoch } = requireMirror();
  const devices = halves.map(({ device }) => device).filter((device) => device !== undefined);
  const disks = (await Promise.all(halves.map(findDiskOf))).filter((disk) => disk !== undefined);
  await Promise.allSettled([saveBiosCode(disks), ...devices.map((device) => writeEpochCopy(device, uuid, epoch))]);
}

async function checkMetadata(slot: Slot, device: string): Promise<void> {
  const path = slotPaths(slot).unreadableMetadata;
  try {
    await tool(["dd", `if=${device}`, "of=/dev/null", "iflag=direct", `bs=${METADATA_BYTES}`, "count=1"]);
    await rm(path, { force: true });
  } catch {
    await writeFile(path, "");
  }
}

/** Looks again while no update can change the files. */
async function confirmDamage(slot: Slot): Promise<void> {
  using _lock = await lockMirror();
  await recordDamage(slot, await findDamageOn(slot));
}

async function recordDamage(slot: Slot, damage: string | undefined): Promise<void> {
  const path = slotPaths(slot).damage;
  await (damage === undefined ? rm(path, { force: true }) : writeFile(path, damage));
}

/** Returns undefined for an ESP that is not mounted, since `attach-esp` has reported that. */
async function findDamageOn(slot: Slot): Promise<string | undefined> {
  const mounted = await listMountedSlots();
  const paths = slotPaths(slot);
  const disk = (await readOptional(paths.disk))?.trim();
  if (disk === undefined || !mounted.includes(slot)) return undefined;
  await dropFromCache(paths.esp);
  const inFiles = await findDamage(new MountedEsp(paths.esp), await readKnownLoaders());
  return inFiles ?? (await readBootPartitions(disk).then(() => undefined, formatErrorChain));
}

async function dropFromCache(directory: string): Promise<void> {
  // findDamage reports a directory that cannot be read.
  const entries = await readdir(directory, { recursive: true, withFileTypes: true }).catch(() => []);
  for (const file of entries.filter((entry) => entry.isFile()))
    await tool(["dd", `if=${join(file.parentPath, file.name)}`, "iflag=nocache", "count=0"], { check: false });
}

/** Reads the partition table, and all that a replacement would copy from the partitions before the root. */
async function readBootPartitions(disk: string): Promise<void> {
  await using file = await openUncached(disk);
  await readAt(file, 0, ENTRIES_AT.interim * SECTOR_BYTES).catch((cause: unknown) => {
    throw new InstallError("the partition table cannot be read", {}, { cause });
  });
  if (!(await hasIntactTable(file))) throw new InstallError("the partition table is damaged");
  for (const name of BOOT_PARTITIONS) {
    try {
      // Reading a chunk is the test.
      for await (const _ of readBootPartition(file, disk, { name, start: 0 }));
    } catch (cause) {
      throw new InstallError(`the partition ${name} cannot be read`, {}, { cause });
    }
  }
  await verifyBiosCode(disk);
}
