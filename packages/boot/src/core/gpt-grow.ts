import { crc32 } from "@keelson/types";
import { BootStateError } from "./errors.ts";
import { SECTOR_BYTES } from "./grubenv.ts";

/** Number of sectors to read from the start of a disk: protective MBR, header, and 128 entries of 128 bytes. */
export const GPT_SECTORS = 34;
const ENTRY_SECTORS = 32;
const ENTRY_BYTES = 128;
/** Partitions end at a multiple of 1 MiB. */
const ALIGNMENT_SECTORS = 2048;

/** Changes that extend the last partition to the end of the disk. */
export interface GptGrowth {
  /** Partition number, starting at 1. */
  readonly partition: number;
  readonly startSector: number;
  readonly sectors: number;
  /** Writes in order. Sync each before the next one, so that one of the two tables is always valid. */
  readonly writes: readonly { readonly sector: number; readonly data: Uint8Array }[];
}

/**
 * Plans how to extend the last partition of a GPT after the disk was enlarged, and moves the backup table to the end of the disk
 * (UEFI 2.10 §5.3). `start` has the disk's first {@link GPT_SECTORS} sectors. Returns undefined if the partition cannot grow.
 *
 * @throws BootStateError the table is damaged or unsupported, or has no partition `name`
 */
export function growGpt(start: Uint8Array, diskSectors: number, name: string): GptGrowth | undefined {
  const header = start.slice(SECTOR_BYTES, 2 * SECTOR_BYTES);
  const entries = start.slice(2 * SECTOR_BYTES, GPT_SECTORS * SECTOR_BYTES);
  checkTable(header, entries);
  const view = new DataView(entries.buffer);
  const used = Array.from({ length: entries.length / ENTRY_BYTES }, (_, i) => i).filter((i) => !isEmpty(entries, i));
  const last = used.toSorted((a, b) => lastSector(view, b) - lastSector(view, a))[0];
  if (last === undefined || !used.some((i) => nameOf(entries, i) === name))
    throw new BootStateError(`the disk has no partition ${name}; nothing is changed`);
  // osctl install has given it all space up to a partition that it has kept.
  if (nameOf(entries, last) !== name) return undefined;
  const usable = diskSectors - ENTRY_SECTORS - 2;
  const end = Math.floor((usable + 1) / ALIGNMENT_SECTORS) * ALIGNMENT_SECTORS - 1;
  const startSector = Number(view.getBigUint64(last * ENTRY_BYTES + 32, true));
  if (end <= lastSector(view, last)) return undefined;
  view.setBigUint64(last * ENTRY_BYTES + 40, BigInt(end), true);
  const backup = diskSectors - 1;
  const crc = crc32(0, entries);
  return {
    partition: last + 1,
    startSector,
    sectors: end - startSector + 1,
    writes: [
      { sector: backup - ENTRY_SECTORS, data: entries },
      {
        sector: backup,
        data: makeHeader(header, { own: backup, other: 1, table: backup - ENTRY_SECTORS, usable, crc }),
      },
      { sector: 2, data: entries },
      { sector: 1, data: makeHeader(header, { own: 1, other: backup, table: 2, usable, crc }) },
    ],
  };
}

function checkTable(header: Uint8Array, entries: Uint8Array): void {
  const view = new DataView(header.buffer);
  const isOurs =
    String.fromCharCode(...header.subarray(0, 8)) === "EFI PART" &&
    view.getUint32(12, true) === 92 &&
    view.getBigUint64(72, true) === 2n &&
    view.getUint32(80, true) === 128 &&
    view.getUint32(84, true) === ENTRY_BYTES;
  const body = header.slice(0, 92);
  body.fill(0, 16, 20);
  const isIntact = crc32(0, body) === view.getUint32(16, true) && crc32(0, entries) === view.getUint32(88, true);
  if (!isOurs || !isIntact) throw new BootStateError("the disk's GPT is damaged or unusual; nothing is changed");
}

function makeHeader(
  header: Uint8Array,
  to: { own: number; other: number; table: number; usable: number; crc: number },
): Uint8Array {
  const next = header.slice();
  const view = new DataView(next.buffer);
  view.setUint32(16, 0, true);
  view.setBigUint64(24, BigInt(to.own), true);
  view.setBigUint64(32, BigInt(to.other), true);
  view.setBigUint64(48, BigInt(to.usable), true);
  view.setBigUint64(72, BigInt(to.table), true);
  view.setUint32(88, to.crc, true);
  view.setUint32(16, crc32(0, next.subarray(0, 92)), true);
  return next;
}

function isEmpty(entries: Uint8Array, index: number): boolean {
  return entries.subarray(index * ENTRY_BYTES, index * ENTRY_BYTES + 16).every((byte) => byte === 0);
}

function lastSector(view: DataView, index: number): number {
  return Number(view.getBigUint64(index * ENTRY_BYTES + 40, true));
}

function nameOf(entries: Uint8Array, index: number): string {
  const at = index * ENTRY_BYTES + 56;
  const units = Array.from(
    { length: 36 },
    (_, i) => (entries[at + 2 * i] ?? 0) | ((entries[at + 2 * i + 1] ?? 0) << 8),
  );
  const end = units.indexOf(0);
  return String.fromCharCode(...(end < 0 ? units : units.slice(0, end)));
}
