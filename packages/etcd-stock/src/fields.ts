import { WireReader, WireWriter } from "@keelson/types/wire";
import { UpstreamDataError } from "./errors.ts";

/** Fields of a small protobuf message by number. The last value of a repeated field is returned. */
export interface Fields {
  has(field: number): boolean;
  number(field: number): bigint;
  bytes(field: number): Uint8Array | undefined;
}

/** Decodes a message with only varint and length-delimited fields. @throws UpstreamDataError */
export function readFields(message: Uint8Array, what: string): Fields {
  const numbers = new Map<number, bigint>();
  const strings = new Map<number, Uint8Array>();
  const reader = new WireReader(message, (_why, at) => {
    throw new UpstreamDataError(`${what} cannot be decoded`, { at });
  });
  for (let tag = reader.next(); tag !== 0; tag = reader.next()) {
    if ((tag & 7) === 0) numbers.set(reader.field, reader.uint64());
    else strings.set(reader.field, reader.view());
  }
  return {
    has: (field) => numbers.has(field) || strings.has(field),
    number: (field) => numbers.get(field) ?? 0n,
    bytes: (field) => strings.get(field),
  };
}

const out = new WireWriter();

/** Encodes varint fields, which must be ordered by number. Zeros are omitted, as in proto3. */
export function writeNumbers(fields: readonly (readonly [field: number, n: bigint])[]): Uint8Array {
  out.start();
  for (const [field, n] of fields.toReversed()) out.long(field << 3, n);
  return out.take(0);
}
