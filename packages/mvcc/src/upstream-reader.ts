import { crc32c, type LeaseId, type Revision } from "@keelson/types";
import { putVarint, varintBytes } from "@keelson/types/wire";
import { CRC_BYTES, getU32, HEADER_BYTES, LEASED, putU32, setFollowing, TOMBSTONE } from "./codec.ts";
import { CorruptValueError } from "./errors.ts";

const FORMAT = 1;
/** Size of `main(8) '_' sub(8)`; a delete has an additional `t`. */
const KEY_BYTES = 17;
const TWO_32 = 2 ** 32;
/** Up to this length a loop is faster than a view and a call. */
const SHORT_BYTES = 32;
/** An empty record, to encode the number of those that follow. */
const ENDS = new Uint8Array(HEADER_BYTES + CRC_BYTES);

/**
 * Reads changes of an upstream database in place, and writes them as `MvccStore` stores them. Reverses
 * `UpstreamTranscoder`. One instance is used for all changes, so that an import of a million keys creates no object for
 * each key.
 */
export class UpstreamReader {
  main: Revision = 0;
  sub = 0;
  isTombstone = false;
  createRevision: Revision = 0;
  version = 0;
  lease: LeaseId = 0n;
  /** The changed key is `bytes[keyAt, keyEnd)`. */
  bytes: Uint8Array = new Uint8Array(0);
  keyAt = 0;
  keyEnd = 0;
  /** Start of the current entry's value, which is `bytes[valueAt, valueEnd)`. */
  valueAt = 0;
  valueEnd = 0;
  /** Position of the next number. */
  #at = 0;
  /** Start of a record's checksum: that of `#crcMain`, and the bytes that follow it. */
  #mainCrc = 0;
  #crcMain = -1;
  readonly #head = new Uint8Array(6);

  /** Reads the revision from a key of the bucket. @throws CorruptValueError */
  readKey(bytes: Uint8Array, at: number, end: number): void {
    this.isTombstone = end - at === KEY_BYTES + 1 && bytes[end - 1] === 0x74;
    const high = getU32(bytes, at);
    const isWhole = (end - at === KEY_BYTES || this.isTombstone) && bytes[at + 8] === 0x5f;
    if (!isWhole || high >= 2 ** 21 || getU32(bytes, at + 9) !== 0)
      throw new CorruptValueError("a key of the bucket is not a revision", { key: bytes.slice(at, end) });
    this.main = high * TWO_32 + getU32(bytes, at + 4);
    this.sub = getU32(bytes, at + 13);
  }

  /** Reads the value that belongs to the last key. @throws CorruptValueError with the revision */
  readValue(bytes: Uint8Array, from: number, end: number): void {
    this.bytes = bytes;
    this.keyAt = 0;
    this.keyEnd = 0;
    this.valueAt = 0;
    this.valueEnd = 0;
    this.createRevision = 0;
    this.version = 0;
    this.lease = 0n;
    for (this.#at = from; this.#at < end; ) {
      const tag = bytes[this.#at++] as number;
      if (tag === 0x30) this.#readLease();
      else this.#readField(tag, this.#varint());
      if (this.#at > end) this.#refuse();
    }
  }

  /** Size of the stored record. */
  get recordBytes(): number {
    const keyBytes = this.keyEnd - this.keyAt;
    const size = HEADER_BYTES + varintBytes(keyBytes) + keyBytes + CRC_BYTES;
    if (this.isTombstone) return size;
    const leaseBytes = this.lease === 0n ? 0 : 8;
    const numbers = varintBytes(this.createRevision) + varintBytes(this.version) + leaseBytes;
    return size + numbers + this.valueEnd - this.valueAt;
  }

  /**
   * Writes the record to `out`, and returns its body checksum (see codec.ts).
   *
   * @param key the key under which the record is stored @param following number of records of the same revision that
   * follow
   */
  write(out: Uint8Array, from: number, key: Uint8Array, following: number): number {
    const isLeased = !this.isTombstone && this.lease !== 0n;
    out[from] = FORMAT;
    out[from + 1] = this.isTombstone ? TOMBSTONE : isLeased ? LEASED : 0;
    let at = putVarint(out, from + HEADER_BYTES, this.keyEnd - this.keyAt);
    at = this.#copy(this.keyAt, this.keyEnd, out, at);
    if (!this.isTombstone) {
      at = putVarint(out, putVarint(out, at, this.createRevision), this.version);
      if (isLeased) {
        putU32(out, at, Number(BigInt.asUintN(32, this.lease >> 32n)));
        putU32(out, at + 4, Number(BigInt.asUintN(32, this.lease)));
        at += 8;
      }
      at = this.#copy(this.valueAt, this.valueEnd, out, at);
    }
    const body = crc32c(this.#headCrc(key, out, from), out, from + HEADER_BYTES, at);
    setFollowing(ENDS, body, following);
    for (let i = 2; i < HEADER_BYTES; i++) out[from + i] = ENDS[i] as number;
    for (let i = 0; i < CRC_BYTES; i++) out[at + i] = ENDS[HEADER_BYTES + i] as number;
    return body;
  }

  /** Returns the checksum of the revision in `key` and of the first two bytes of a record. */
  #headCrc(key: Uint8Array, out: Uint8Array, from: number): number {
    if (this.main !== this.#crcMain) {
      this.#crcMain = this.main;
      this.#mainCrc = crc32c(0, key, 2, 10);
    }
    const head = this.#head;
    for (let i = 0; i < 4; i++) head[i] = key[10 + i] as number;
    head[4] = out[from] as number;
    head[5] = out[from + 1] as number;
    return crc32c(this.#mainCrc, head);
  }

  #readField(tag: number, n: number): void {
    const next = this.#at;
    if ((tag & 7) === 2) this.#at = next + n;
    else if ((tag & 7) !== 0) this.#refuse();
    if (tag === 0x0a) {
      this.keyAt = next;
      this.keyEnd = this.#at;
    } else if (tag === 0x2a) {
      this.valueAt = next;
      this.valueEnd = this.#at;
    } else if (tag === 0x10) this.createRevision = n;
    else if (tag === 0x20) this.version = n;
  }

  /** Reads a number of at most 53 bits. Only leases can be larger. */
  #varint(): number {
    const { bytes } = this;
    let at = this.#at;
    let n = 0;
    for (let scale = 1; scale < 2 ** 56; scale *= 128) {
      const byte = bytes[at++] ?? 0;
      n += (byte & 127) * scale;
      if (byte < 128) {
        this.#at = at;
        return n;
      }
    }
    return this.#refuse();
  }

  #readLease(): void {
    let n = 0n;
    for (let shift = 0n; shift < 70n; shift += 7n) {
      const byte = this.bytes[this.#at++] ?? 0;
      n |= BigInt(byte & 127) << shift;
      if (byte < 128) {
        this.lease = BigInt.asIntN(64, n);
        return;
      }
    }
    this.#refuse();
  }

  #refuse(): never {
    const { main, sub } = this;
    throw new CorruptValueError(`the record of revision ${main}/${sub} cannot be decoded`, { main, sub });
  }

  #copy(from: number, end: number, out: Uint8Array, at: number): number {
    const { bytes } = this;
    const length = end - from;
    if (length <= SHORT_BYTES) for (let i = 0; i < length; i++) out[at + i] = bytes[from + i] as number;
    else out.set(bytes.subarray(from, end), at);
    return at + length;
  }
}
