import { assert, crc32c } from "@keelson/types";
import { putVarint } from "@keelson/types/wire";
import { CHECKSUM_BYTES, putU32, writeChecksum } from "./checksum.ts";
import { maskCrc } from "./mask-crc.ts";

const MAGIC = Uint8Array.of(0x57, 0xfb, 0x80, 0x8b, 0x24, 0x75, 0x47, 0xdb);
const FOOTER_BYTES = 48;
/** LevelDB's own defaults. */
const BLOCK_BYTES = 4_096;
const RESTART_INTERVAL = 16;
/** Tag of every entry: a put with sequence number 1. A new store has one version of each key. */
const PUT = Uint8Array.of(1, 1, 0, 0, 0, 0, 0, 0);
/** Upper limit of the size of three varints, a restart point, and the end of a block. */
const ENTRY_OVERHEAD_BYTES = 64;

/** A complete table, and its first and last internal keys. */
export interface BuiltTable {
  readonly bytes: Uint8Array;
  readonly smallest: Uint8Array;
  readonly largest: Uint8Array;
}

/**
 * Builds a LevelDB table (doc/table_format.md) in memory from entries in key order. The caller writes each value
 * directly into the table, so an entry allocates nothing. Blocks are not compressed and there is no filter; LevelDB
 * adds both when it compacts the table.
 */
export class TableBuilder {
  /** Buffer that contains the table so far. {@link begin} may replace it. */
  bytes: Uint8Array<ArrayBuffer>;
  /** The table is `bytes[0, #end)`, and its current block starts at `#blockAt`. */
  #end = 0;
  #blockAt = 0;
  #entries = 0;
  readonly #restarts: number[] = [];
  #key = Buffer.alloc(64);
  #keyBytes = 0;
  #valueAt = 0;
  #smallest: Uint8Array | undefined;
  #index: { readonly key: Uint8Array; readonly at: number; readonly bytes: number }[] = [];

  /** @param memory for the first table; a larger one replaces it if needed */
  constructor(memory: Uint8Array<ArrayBuffer>) {
    this.bytes = memory;
  }

  /** Bytes of the complete blocks and the current one. */
  get size(): number {
    return this.#end;
  }

  /**
   * Starts an entry. Returns the position in {@link bytes} at which to write its value before {@link end} is called.
   * `key` may be reused.
   */
  begin(key: Uint8Array, valueBytes: number): number {
    if (this.#end - this.#blockAt >= BLOCK_BYTES) this.#endBlock();
    const shared = this.#takeKey(key);
    this.#reserve(key.length + valueBytes + ENTRY_OVERHEAD_BYTES + 4 * this.#restarts.length);
    const { bytes } = this;
    const isRestart = this.#entries % RESTART_INTERVAL === 0;
    if (isRestart) this.#restarts.push(this.#end - this.#blockAt);
    this.#entries++;
    const from = isRestart ? 0 : shared;
    let at = putVarint(bytes, this.#end, from);
    at = putVarint(bytes, at, key.length - from + PUT.length);
    at = putVarint(bytes, at, CHECKSUM_BYTES + valueBytes);
    for (let i = from; i < key.length; i++) bytes[at++] = key[i] as number;
    for (let i = 0; i < PUT.length; i++) bytes[at++] = PUT[i] as number;
    this.#valueAt = at + CHECKSUM_BYTES;
    this.#end = this.#valueAt + valueBytes;
    return this.#valueAt;
  }

  /** Ends an entry whose value was written. */
  end(): void {
    writeChecksum(this.bytes, this.#valueAt, this.#end, this.#key, this.#keyBytes);
  }

  /** Returns the table, and starts the next one in `memory`. Returns undefined if there are no entries. */
  take(memory: Uint8Array<ArrayBuffer>): BuiltTable | undefined {
    if (this.#smallest === undefined) return undefined;
    this.#endBlock();
    const smallest = this.#smallest;
    const largest = this.#index.at(-1)?.key as Uint8Array;
    const table = this.bytes.subarray(0, this.#writeIndex());
    this.bytes = memory;
    this.#end = 0;
    this.#blockAt = 0;
    this.#index = [];
    this.#smallest = undefined;
    return { bytes: table, smallest, largest };
  }

  /** Stores the key, and returns the length of the prefix that it shares with the previous one. */
  #takeKey(key: Uint8Array): number {
    const before = this.#key;
    const least = Math.min(this.#keyBytes, key.length);
    let shared = 0;
    while (shared < least && before[shared] === key[shared]) shared++;
    const isAfter = shared < least ? (before[shared] as number) < (key[shared] as number) : key.length > this.#keyBytes;
    if (!isAfter) assert(this.#keyBytes === 0 && this.#smallest === undefined, "keys ascend", { key });
    if (key.length > before.length) this.#key = Buffer.concat([before], 2 * key.length);
    for (let i = shared; i < key.length; i++) this.#key[i] = key[i] as number;
    this.#keyBytes = key.length;
    this.#smallest ??= this.#internalKey();
    return shared;
  }

  #internalKey(): Uint8Array {
    return new Uint8Array(Buffer.concat([this.#key.subarray(0, this.#keyBytes), PUT]));
  }

  #reserve(bytes: number): void {
    if (this.#end + bytes <= this.bytes.length) return;
    const larger = new Uint8Array(2 * (this.#end + bytes));
    larger.set(this.bytes.subarray(0, this.#end));
    this.bytes = larger;
  }

  #endBlock(): void {
    const at = this.#blockAt;
    const bytes = this.#seal(this.#restarts);
    this.#index.push({ key: this.#internalKey(), at, bytes });
    this.#restarts.length = 0;
    this.#entries = 0;
  }

  /** Ends a block with its restart points, type and checksum. Returns its size without the last two. */
  #seal(restarts: readonly number[]): number {
    const { bytes } = this;
    let end = this.#end;
    for (const restart of restarts) end = putU32(bytes, end, restart);
    end = putU32(bytes, end, restarts.length);
    const size = end - this.#blockAt;
    bytes[end++] = 0;
    this.#end = putU32(bytes, end, maskCrc(crc32c(0, bytes, this.#blockAt, end)));
    this.#blockAt = this.#end;
    return size;
  }

  /** Writes everything after the data blocks. Returns the end of the table. */
  #writeIndex(): number {
    const blocks = this.#index;
    this.#reserve(
      blocks.reduce((sum, { key }) => sum + key.length + ENTRY_OVERHEAD_BYTES, FOOTER_BYTES + ENTRY_OVERHEAD_BYTES),
    );
    const { bytes } = this;
    const metaAt = this.size;
    const metaBytes = this.#seal([0]);
    const indexAt = this.size;
    const restarts = blocks.map((block) => {
      const start = this.#end;
      const handle = Buffer.alloc(16);
      const handleBytes = putVarint(handle, putVarint(handle, 0, block.at), block.bytes);
      let at = putVarint(bytes, putVarint(bytes, start, 0), block.key.length);
      at = putVarint(bytes, at, handleBytes);
      bytes.set(block.key, at);
      bytes.set(handle.subarray(0, handleBytes), at + block.key.length);
      this.#end = at + block.key.length + handleBytes;
      return start - this.#blockAt;
    });
    const indexBytes = this.#seal(restarts);
    const end = this.#end + FOOTER_BYTES;
    bytes.fill(0, this.#end, end);
    [metaAt, metaBytes, indexAt, indexBytes].reduce((at, n) => putVarint(bytes, at, n), this.#end);
    bytes.set(MAGIC, end - MAGIC.length);
    return end;
  }
}
