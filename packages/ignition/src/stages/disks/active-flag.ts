// Some BIOSes start only a disk whose MBR marks a partition as active, even if the disk has a GPT.
import { open } from "node:fs/promises";

/** The offset of the first partition's flag. With a GPT, that partition covers the whole disk. */
export const ACTIVE_FLAG_AT = 446;
const ACTIVE = 0x80;

export async function isMarkedActive(disk: string): Promise<boolean> {
  await using file = await open(disk);
  const { buffer } = await file.read(Buffer.alloc(1), 0, 1, ACTIVE_FLAG_AT);
  return buffer[0] === ACTIVE;
}

export async function markActive(disk: string): Promise<void> {
  await using file = await open(disk, "r+");
  await file.write(Buffer.of(ACTIVE), 0, 1, ACTIVE_FLAG_AT);
  await file.sync();
}
