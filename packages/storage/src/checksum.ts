import { crc32 } from "node:zlib";
import { crc32 as shortCrc32 } from "@keelson/types";
import { StoreCorruptError } from "./errors.ts";

/** Length of the checksum before each stored value. */
export const CHECKSUM_BYTES = 4;

/** Up to this length, the loop in JavaScript is faster than a call of zlib. */
const SHORT_BYTES = 250;

/** Writes 32 bits, little-endian. Returns the position after them. */
export function putU32(bytes: Uint8Array, at: number, n: number): number {
  bytes[at] = n;
  bytes[at + 1] = n >>> 8;
  bytes[at + 2] = n >>> 16;
  bytes[at + 3] = n >>> 24;
  return at + 4;
}

/** Returns the FNV-1a hash of the key, with which a checksum starts. It is faster than a CRC of the 20 or so extra bytes. */
function hashOf(key: Uint8Array, keyBytes: number): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < keyBytes; i++) hash = Math.imul(hash ^ (key[i] as number), 0x01000193);
  return hash;
}

/** Returns the checksum of the value `bytes[at, end)`. */
function checksum(key: Uint8Array, keyBytes: number, bytes: Uint8Array, at: number, end: number): number {
  const hash = hashOf(key, keyBytes);
  return end - at <= SHORT_BYTES ? shortCrc32(hash, bytes, at, end) : crc32(bytes.subarray(at, end), hash >>> 0);
}

/** Writes the checksum of the value `bytes[at, end)` before it. The key is the first `keyBytes` bytes of `key`. */
export function writeChecksum(bytes: Uint8Array, at: number, end: number, key: Uint8Array, keyBytes: number): void {
  putU32(bytes, at - CHECKSUM_BYTES, checksum(key, keyBytes, bytes, at, end));
}

/**
 * Returns a value as it is stored: a checksum of key and value, then the value. LevelDB has a checksum for each block,
 * but verifies it neither on reads nor in compactions by default, and classic-level cannot turn that on. This one is
 * verified on every read.
 */
export function seal(key: Uint8Array, value: Uint8Array): Uint8Array {
  return sealInto(Buffer.allocUnsafe(CHECKSUM_BYTES + value.length), key, value);
}

/** Does what {@link seal} does, into `stored`, which has the length of the result. */
export function sealInto(stored: Uint8Array, key: Uint8Array, value: Uint8Array): Uint8Array {
  stored.set(value, putU32(stored, 0, checksum(key, key.length, value, 0, value.length)));
  return stored;
}

/** Reports whether a stored value, its checksum included, is as it was written: `bytes[at, end)` of the key `key[0, keyBytes)`. */
export function isIntact(key: Uint8Array, keyBytes: number, bytes: Uint8Array, at: number, end: number): boolean {
  if (end - at < CHECKSUM_BYTES) return false;
  const sum = (bytes[at] as number) | ((bytes[at + 1] as number) << 8) | ((bytes[at + 2] as number) << 16);
  const expected = (sum | ((bytes[at + 3] as number) << 24)) >>> 0;
  return expected === checksum(key, keyBytes, bytes, at + CHECKSUM_BYTES, end);
}

/**
 * Reverses {@link seal}. Returns a view, not a copy. @throws StoreCorruptError if key and value are not those that were
 * written
 */
export function unseal(key: Uint8Array, stored: Uint8Array): Uint8Array {
  if (isIntact(key, key.length, stored, 0, stored.length))
    return new Uint8Array(stored.buffer, stored.byteOffset + CHECKSUM_BYTES, stored.length - CHECKSUM_BYTES);
  throw new StoreCorruptError("a stored value does not match its checksum", { key: Buffer.from(key).toString("hex") });
}
