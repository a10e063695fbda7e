// The rules by which the two ESPs of a mirrored system disk agree. GRUB's script (`grub-config.ts`) applies the same ones.
import { BOOT_STAGES, decodeHead, decodeRecord } from "./bootlog.ts";
import { decodeGrubenv, encodeGrubenv, SECTOR_BYTES, viewFromGrubenv } from "./grubenv.ts";

/** The variables of grubenv that say how current the ESP of a mirror is. */
export interface MirrorStamp {
  /** The UUID of the array. */
  readonly mirror: string;
  /** Rises when the other disk is given up. A disk with a lower epoch is neither booted nor written again. */
  readonly epoch: number;
  /** Rises with each change of the boot entries. */
  readonly generation: number;
}

/** Each boot has its own range of generations, of this size. */
const GENERATIONS_PER_BOOT = 1_000;

/** Returns the stamp of an ESP. It is undefined on a single disk, and if grubenv is damaged. */
export function readStamp(grubenv: Uint8Array | undefined): MirrorStamp | undefined {
  const variables = readVariables(grubenv);
  const [mirror, epoch = "", generation = ""] = ["mirror", "epoch", "generation"].map((name) => variables.get(name));
  const areNumbers = [epoch, generation].every((text) => /^\d{1,10}$/.test(text));
  return mirror !== undefined && areNumbers
    ? { mirror, epoch: Number(epoch), generation: Number(generation) }
    : undefined;
}

/** Encodes a grubenv with these variables and a stamp. */
export function encodeStamped(variables: ReadonlyMap<string, string>, stamp: MirrorStamp | undefined): Uint8Array {
  const added = Object.entries(stamp ?? {}).map(([name, value]) => [name, String(value)] as const);
  return encodeGrubenv(new Map([...variables, ...added]));
}

/** Sorts ESPs as GRUB prefers them: by the highest epoch, then the highest generation, then the fewest tries. */
export function compareEsps(a: Uint8Array | undefined, b: Uint8Array | undefined): number {
  const rank = (grubenv: Uint8Array | undefined) => ({
    ...(readStamp(grubenv) ?? { epoch: -1, generation: 0 }),
    tries: viewFromGrubenv(readVariables(grubenv)).trial?.triesLeft ?? 0,
  });
  const [first, second] = [rank(a), rank(b)];
  return second.epoch - first.epoch || second.generation - first.generation || first.tries - second.tries;
}

/**
 * Returns the generation of the next change. It depends on the number of the boot, because an absent disk may have
 * changes that the present one never got. The absent disk must lose against everything that happens without it.
 */
export const nextGeneration = (highest: number, bootNumber: number): number =>
  Math.max(highest + 1, bootNumber * GENERATIONS_PER_BOOT);

/** Combines the bootlogs of a mirror. A disk that was away has gaps, so each sector comes from the disk that wrote it last. */
export function mergeBootlogs(first: Uint8Array, second: Uint8Array): Uint8Array {
  const merged = first.slice();
  for (let at = 0; at < Math.min(first.length, second.length); at += SECTOR_BYTES) {
    const [own, other] = [first.subarray(at, at + SECTOR_BYTES), second.subarray(at, at + SECTOR_BYTES)];
    if (other[0] !== 0 && progressOf(other) > progressOf(own)) merged.set(other, at);
  }
  return merged;
}

/** Returns a number that grows with each new version of a sector. */
function progressOf(sector: Uint8Array): number {
  const record = decodeRecord(sector);
  if (record === undefined) return decodeHead(sector)?.next ?? -1;
  return record.sequence * BOOT_STAGES.length + BOOT_STAGES.indexOf(record.stage);
}

function readVariables(grubenv: Uint8Array | undefined): ReadonlyMap<string, string> {
  try {
    return grubenv === undefined ? new Map() : decodeGrubenv(grubenv);
  } catch {
    // GRUB cannot load it either.
    return new Map();
  }
}
