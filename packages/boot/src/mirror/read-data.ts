// Proves that one disk of the running mirror can deliver all data. md knows a bad sector only once it has tried to use
// it.
import { rm, writeFile } from "node:fs/promises";
import { basename } from "node:path";
import { run } from "@keelson/host/command";
import { readKernelFile } from "@keelson/host/proc";
import { assert } from "@keelson/types";
import { SECTOR_BYTES } from "../core/grubenv.ts";
import { type MirrorHalf, nameDisk } from "../core/mirror-status.ts";
import { MIRROR_PATHS, slotPaths } from "./paths.ts";

const BLOCK_BYTES = 4 << 20;
/** The progress is reported after each of this many parts. */
const PARTS = 10;

export interface Progress {
  readonly log: (message: string) => void;
  readonly signal: AbortSignal;
}

/**
 * Reads all data of a half that is in sync, and records the result for the status. If a sector fails, md gets the
 * chance to write it again from the other half, which makes a disk use a spare sector.
 */
export async function checkData(half: MirrorHalf, progress: Progress): Promise<void> {
  let isReadable = await canRead(half, progress);
  if (!isReadable) {
    progress.log("a sector is unreadable, so the kernel tries to restore it from the other disk");
    await scrubArray(progress.signal);
    // md does not read a sector back after it has written it.
    isReadable = await canRead(half, progress);
  }
  const path = slotPaths(half.slot).unreadableData;
  if (isReadable) await rm(path, { force: true });
  else await writeFile(path, "");
}

/** Reads the partition itself, because the array would turn to the other disk without a word. */
async function canRead(half: MirrorHalf, { log, signal }: Progress): Promise<boolean> {
  assert(half.device !== undefined, "a half that is in sync has a device");
  const member = `${MIRROR_PATHS.sysfs}/dev-${basename(half.device)}`;
  const start = Number(readKernelFile(`${member}/offset`)) * SECTOR_BYTES;
  const bytes = Number(readKernelFile(`${MIRROR_PATHS.sysfs}/component_size`)) * 1024;
  assert(start > 0 && bytes > 0, "the kernel says where a member has its data");
  const partBytes = Math.ceil(bytes / PARTS / BLOCK_BYTES) * BLOCK_BYTES;
  log(`reading all data on ${nameDisk(half)}`);
  for (let done = 0; done < bytes; done += partBytes) {
    if (done > 0) log(`read ${Math.floor((100 * done) / bytes)} %`);
    const range = [`skip=${start + done}B`, `count=${Math.min(partBytes, bytes - done)}B`];
    const { exitCode } = await run(
      ["dd", `if=${half.device}`, "of=/dev/null", "iflag=direct", `bs=${BLOCK_BYTES}`, ...range],
      { check: false, timeoutMs: Infinity, signal },
    );
    if (exitCode !== 0) return false;
  }
  return true;
}

async function scrubArray(signal: AbortSignal): Promise<void> {
  const { sysfs } = MIRROR_PATHS;
  // The monthly check may be running, or may have left a position from which to continue.
  await writeFile(`${sysfs}/sync_action`, "idle");
  // The kernel refuses the next write until that check has really ended.
  await waitForArray(signal);
  await writeFile(`${sysfs}/sync_min`, "0");
  await writeFile(`${sysfs}/sync_action`, "check");
  await waitForArray(signal);
}

async function waitForArray(signal: AbortSignal): Promise<void> {
  // mdadm exits with 1 if the array is already idle.
  await run(["/usr/sbin/mdadm", "--wait", MIRROR_PATHS.array], { check: false, timeoutMs: Infinity, signal });
}
