import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { decodeEntry, decodeHardState, EMPTY_HARD_STATE, type Entry, type HardState } from "@keelson/raft";
import { type ClusterId, crc32c, type MemberId } from "@keelson/types";
import { UpstreamDataError } from "./errors.ts";
import { readFields } from "./fields.ts";

// Record types (server/storage/wal/wal.go).
const METADATA = 1n;
const ENTRY = 2n;
const STATE = 3n;
const CRC = 4n;
const SNAPSHOT = 5n;
const FRAME_BYTES = 8;
const SECTOR_BYTES = 512;
const NO_DATA = new Uint8Array(0);

/** Contents of a write-ahead log. */
export interface WalContent {
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  readonly hardState: HardState;
  /** Entries after the requested index, without gaps. */
  readonly entries: readonly Entry[];
  /** Index of the last committed snapshot that the log refers to, or 0. */
  readonly snapshotIndex: number;
}

/**
 * Reads the write-ahead log in `dir` and verifies every checksum. Like upstream's repair, it ignores an incomplete record at the end of
 * the log, which a crash leaves. Any other damage is an error with the file and the offset.
 *
 * @param after entries up to this index are skipped
 * @param isNeeded selects the entries whose data is kept
 * @throws UpstreamDataError
 */
export async function readWal(
  dir: string,
  after: number,
  isNeeded: (entry: Entry) => boolean = () => true,
): Promise<WalContent> {
  const names = (await readdir(dir)).filter((name) => /^[0-9a-f]{16}-[0-9a-f]{16}\.wal$/.test(name)).toSorted();
  if (names.length === 0) throw new UpstreamDataError(`${dir} holds no write-ahead log (*.wal)`, { dir });
  const reader = new WalReader(after, isNeeded);
  for (const [i, name] of names.entries()) {
    const before = names[i - 1];
    if (before !== undefined && sequence(name) !== sequence(before) + 1) {
      throw new UpstreamDataError(`a file of the write-ahead log is missing between ${before} and ${name} in ${dir}`, {
        dir,
      });
    }
    reader.file(join(dir, name), await readFile(join(dir, name)), i === names.length - 1);
  }
  return reader.finish(dir);
}

function sequence(name: string): number {
  return Number.parseInt(name.slice(0, 16), 16);
}

/** Collects the records of consecutive log files. */
class WalReader {
  readonly #after: number;
  readonly #isNeeded: (entry: Entry) => boolean;
  #crc = 0;
  #isFirst = true;
  #ids: { memberId: MemberId; clusterId: ClusterId } | undefined;
  #hardState: HardState = EMPTY_HARD_STATE;
  #entries: Entry[] = [];
  readonly #snapshots: number[] = [];

  constructor(after: number, isNeeded: (entry: Entry) => boolean) {
    this.#isNeeded = isNeeded;
    this.#after = after;
  }

  file(path: string, bytes: Buffer, isLast: boolean): void {
    let at = 0;
    while (at + FRAME_BYTES <= bytes.length) {
      const length = bytes.readBigInt64LE(at);
      if (length === 0n) return; // preallocated space
      const recordBytes = Number(BigInt.asUintN(56, length));
      const padding = length < 0n ? Number((BigInt.asUintN(64, length) >> 56n) & 7n) : 0;
      const end = at + FRAME_BYTES + recordBytes + padding;
      const data = bytes.subarray(at + FRAME_BYTES, Math.min(end, bytes.length));
      const problem = end > bytes.length ? "ends within a record" : this.#record(data.subarray(0, recordBytes));
      if (problem !== undefined) {
        if (isLast && (end > bytes.length || hasZeroSector(data, at + FRAME_BYTES))) return;
        throw new UpstreamDataError(`${path} is damaged at byte ${at}: ${problem}`, { path, at });
      }
      at = end;
    }
  }

  finish(dir: string): WalContent {
    if (this.#ids === undefined)
      throw new UpstreamDataError(`the write-ahead log in ${dir} has no record with the id of its member`, { dir });
    const { commit } = this.#hardState;
    const snapshotIndex = this.#snapshots.filter((index) => index <= commit).at(-1) ?? 0;
    return { ...this.#ids, hardState: this.#hardState, entries: this.#entries, snapshotIndex };
  }

  /** Processes a record. Returns a description of the damage, if any. */
  #record(bytes: Uint8Array): string | undefined {
    let fields: ReturnType<typeof readFields>;
    try {
      fields = readFields(bytes, "a record");
    } catch {
      return "a record cannot be decoded";
    }
    const kind = fields.number(1);
    const crc = Number(fields.number(2));
    const data = fields.bytes(3) ?? new Uint8Array(0);
    if (kind === CRC) {
      // Each file starts with the final checksum of the previous file. For the first file there is nothing to compare.
      if (!this.#isFirst && crc !== this.#crc) return "it does not continue the file before it";
      this.#crc = crc;
      this.#isFirst = false;
      return undefined;
    }
    const sum = crc32c(this.#crc, data);
    if (sum !== crc) return "wrong checksum";
    this.#crc = sum;
    this.#take(kind, data);
    return undefined;
  }

  #take(kind: bigint, data: Uint8Array): void {
    if (kind === METADATA) {
      const fields = readFields(data, "the metadata of the write-ahead log");
      this.#ids = { memberId: fields.number(1), clusterId: fields.number(2) };
    } else if (kind === STATE) this.#hardState = decodeHardState(data);
    else if (kind === SNAPSHOT) this.#snapshots.push(Number(readFields(data, "a snapshot record").number(1)));
    else if (kind === ENTRY) this.#entry(decodeEntry(data));
  }

  /** Adds an entry. It replaces earlier entries from its index on, which a new leader has overwritten. */
  #entry(entry: Entry): void {
    const first = this.#entries[0]?.index ?? entry.index;
    this.#entries.length = Math.min(this.#entries.length, Math.max(entry.index - first, 0));
    if (entry.index <= this.#after) return;
    const before = this.#entries.at(-1)?.index ?? entry.index - 1;
    if (entry.index !== before + 1) {
      throw new UpstreamDataError(`the write-ahead log has no entry ${before + 1}; the next one is ${entry.index}`, {
        before,
      });
    }
    // A copy, so that the file's buffer can be freed.
    this.#entries.push({ ...entry, data: this.#isNeeded(entry) ? Uint8Array.from(entry.data) : NO_DATA });
  }
}

/** Reports whether a sector of a record was never written (server/storage/wal/decoder.go isTornEntry). */
function hasZeroSector(data: Uint8Array, fileAt: number): boolean {
  for (let at = 0; at < data.length; ) {
    const end = Math.min(at + SECTOR_BYTES - ((fileAt + at) % SECTOR_BYTES), data.length);
    if (data.subarray(at, end).every((byte) => byte === 0)) return true;
    at = end;
  }
  return false;
}
