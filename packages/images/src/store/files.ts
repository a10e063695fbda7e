import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { replaceFile } from "@keelson/host/files";
import { readBootId } from "@keelson/host/proc";
import { isProcessAlive, readProcessStat } from "@keelson/linux";
import { StoreFullError } from "./errors.ts";

/** Creates or replaces a file durably. `scratch` is a directory on the same file system, which the sweep cleans after a crash. */
export async function writeDurably(path: string, bytes: Uint8Array, scratch: string): Promise<void> {
  try {
    await replaceFile(path, bytes, { temporary: join(scratch, scratchName("file")) });
  } catch (error) {
    throw asStoreError(error);
  }
}

/** Returns a StoreFullError for a full disk, and other errors unchanged. */
export function asStoreError(error: unknown): unknown {
  const code = (error as NodeJS.ErrnoException | undefined)?.code;
  if (code !== "ENOSPC" && code !== "EDQUOT") return error;
  return new StoreFullError(
    "the disk of the image store is full: remove images (rkt image gc) or enlarge it",
    {},
    { cause: error },
  );
}

let bootId: string | undefined;

/** Returns a tag that identifies this process uniquely, also across reboots. */
function ownTag(): string {
  bootId ??= readBootId().slice(0, 8);
  return `${bootId}-${process.pid}-${readProcessStat(process.pid)?.startTicks ?? 0}`;
}

/** Returns a unique file name: `<kind>.<owner>.<random>`. */
export function scratchName(kind: string): string {
  return `${kind}.${ownTag()}.${randomBytes(6).toString("hex")}`;
}

/** Reports whether the process that created a {@link scratchName} is alive. Other names have no owner. */
export function isOwnerAlive(name: string): boolean {
  const match = /^[a-z]+\.([0-9a-f]{8})-(\d+)-(\d+)\./.exec(name);
  if (match === null) return false;
  ownTag();
  return match[1] === bootId && isProcessAlive(Number(match[2]), Number(match[3]));
}
