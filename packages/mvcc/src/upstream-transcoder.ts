import { putVarint, varintBytes } from "@keelson/types/wire";
import { compareBytes } from "./bytes.ts";
import {
  CRC_BYTES,
  getU32,
  HEADER_BYTES,
  LEASED,
  META_SPACE,
  parseRecordKey,
  putU32,
  TOMBSTONE,
  verifyRecord,
} from "./codec.ts";
import { compactionMetaKey, decodeCompactionMeta } from "./meta.ts";
import { UnfinishedWrite } from "./unfinished-write.ts";

/** Size of `main(8) '_' sub(8)`; a delete has one more byte. */
const KEY_BYTES = 17;
/** Below this length a loop is faster than a view and a call. */
const SHORT_BYTES = 40;

/**
 * Converts stored records to upstream's encoding (see upstream-record.ts) directly in the caller's buffer, so that a
 * snapshot of a million keys creates no object for each key. One instance is used for all records.
 */
export class UpstreamTranscoder {
  /** Sizes of the last record that was read. */
  keyBytes = 0;
  valueBytes = 0;
  /** The last compaction record that was read. */
  compaction = { revision: 0, done: true };
  readonly #unfinished = new UnfinishedWrite();
  #bytes: Uint8Array = new Uint8Array(0);
  #main = 0;
  #sub = 0;
  #isTombstone = false;
  /** Positions of the record's parts. */
  #at = 0;
  #userKeyAt = 0;
  #userKeyBytes = 0;
  #create = 0;
  #version = 0;
  #leaseAt = 0;
  #valueAt = 0;
  #valueEnd = 0;

  /**
   * Reads the next pair that `MvccStore` has stored, in key order. Returns whether upstream has a record for it.
   *
   * @param isVerified whether to verify the checksum, which is not needed for counting
   * @param from the value is `bytes[from, end)`
   * @throws CorruptValueError
   */
  read(key: Uint8Array, bytes: Uint8Array, isVerified = true, from = 0, end = bytes.length): boolean {
    const isMeta = key[1] === META_SPACE;
    // Only these records can belong to an unfinished write, or end one.
    if (isMeta || ((bytes[from + 1] ?? 0) & TOMBSTONE) !== 0) {
      const value = bytes.subarray(from, end);
      if (this.#unfinished.has(key, value)) return false;
      if (isMeta) this.#readMeta(key, value);
      if (isMeta) return false;
    }
    const { main, sub } = parseRecordKey(key);
    if (isVerified) verifyRecord(key, bytes, from, end);
    this.#bytes = bytes;
    this.#valueEnd = end - CRC_BYTES;
    this.#main = main;
    this.#sub = sub;
    const flags = bytes[from + 1] as number;
    this.#isTombstone = (flags & TOMBSTONE) !== 0;
    this.#at = from + HEADER_BYTES;
    this.#userKeyBytes = this.#varint();
    this.#userKeyAt = this.#at;
    this.#at += this.#userKeyBytes;
    this.valueBytes = 1 + varintBytes(this.#userKeyBytes) + this.#userKeyBytes;
    this.keyBytes = this.#isTombstone ? KEY_BYTES + 1 : KEY_BYTES;
    if (!this.#isTombstone) this.#readPut((flags & LEASED) !== 0);
    return true;
  }

  /** Writes the bucket key of the last record that was read. */
  writeKey(out: Uint8Array, at: number): void {
    const main = this.#main;
    putU32(out, at, Math.floor(main / 2 ** 32));
    putU32(out, at + 4, main);
    out[at + 8] = 0x5f;
    putU32(out, at + 9, 0);
    putU32(out, at + 13, this.#sub);
    if (this.#isTombstone) out[at + KEY_BYTES] = 0x74;
  }

  /** Writes the bucket key and the value of the last record that was read. */
  write(out: Uint8Array, at: number): void {
    this.writeKey(out, at);
    let to = this.#putBytes(out, at + this.keyBytes, 0x0a, this.#userKeyAt, this.#userKeyBytes);
    if (this.#isTombstone) return;
    to = putNumber(out, to, 0x10, this.#create);
    to = putNumber(out, to, 0x18, this.#main);
    to = putNumber(out, to, 0x20, this.#version);
    const valueBytes = this.#valueEnd - this.#valueAt;
    if (valueBytes > 0) to = this.#putBytes(out, to, 0x2a, this.#valueAt, valueBytes);
    if (this.#leaseAt > 0) this.#putLease(out, to);
  }

  #readMeta(key: Uint8Array, bytes: Uint8Array): void {
    if (compareBytes(key, compactionMetaKey(key[0] as number)) !== 0) return;
    const { compactRevision, done } = decodeCompactionMeta(bytes);
    this.compaction = { revision: compactRevision, done };
  }

  #readPut(isLeased: boolean): void {
    this.#create = this.#varint();
    this.#version = this.#varint();
    this.#leaseAt = isLeased ? this.#at : 0;
    this.#valueAt = isLeased ? this.#at + 8 : this.#at;
    const valueBytes = this.#valueEnd - this.#valueAt;
    this.valueBytes += numberSize(this.#create) + numberSize(this.#main) + numberSize(this.#version);
    if (valueBytes > 0) this.valueBytes += 1 + varintBytes(valueBytes) + valueBytes;
    if (isLeased) this.valueBytes += 1 + this.#leaseBytes();
  }

  #varint(): number {
    const bytes = this.#bytes;
    let n = 0;
    for (let scale = 1; ; scale *= 128) {
      const byte = bytes[this.#at++] ?? 0;
      n += (byte & 127) * scale;
      if (byte < 128) return n;
    }
  }

  #putBytes(out: Uint8Array, at: number, tag: number, from: number, length: number): number {
    out[at] = tag;
    const start = putVarint(out, at + 1, length);
    const bytes = this.#bytes;
    if (length < SHORT_BYTES) for (let i = 0; i < length; i++) out[start + i] = bytes[from + i] as number;
    else out.set(bytes.subarray(from, from + length), start);
    return start + length;
  }

  #lease(): bigint {
    return (BigInt(getU32(this.#bytes, this.#leaseAt)) << 32n) | BigInt(getU32(this.#bytes, this.#leaseAt + 4));
  }

  #leaseBytes(): number {
    let size = 1;
    for (let rest = this.#lease(); rest >= 128n; rest >>= 7n) size++;
    return size;
  }

  #putLease(out: Uint8Array, at: number): void {
    out[at++] = 0x30;
    let rest = this.#lease();
    for (; rest >= 128n; rest >>= 7n) out[at++] = Number(rest & 127n) | 128;
    out[at] = Number(rest);
  }
}

/** Returns the encoded size of a number field. proto3 omits zeros. */
function numberSize(n: number): number {
  return n === 0 ? 0 : 1 + varintBytes(n);
}

function putNumber(out: Uint8Array, at: number, tag: number, n: number): number {
  if (n === 0) return at;
  out[at] = tag;
  return putVarint(out, at + 1, n);
}
