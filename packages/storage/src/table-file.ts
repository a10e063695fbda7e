import { readSync } from "node:fs";
import { crc32c } from "@keelson/types";
import { BLOCK_MEMORY_BYTES, type BlockMemory } from "./block-memory.ts";
import { StoreCorruptError } from "./errors.ts";
import { unmaskCrc } from "./mask-crc.ts";
import { readVarint, unsnappyInto } from "./snappy.ts";

const FOOTER_BYTES = 48;
/** The compression type and the checksum, which follow each block. */
const TRAILER_BYTES = 5;
const PLAIN = 0;
const SNAPPY = 1;
/** Far larger than any block that LevelDB writes with our options, even with values of many megabytes. */
const BLOCK_BYTES_MAX = 512 * 1024 * 1024;

const NOTHING = new Uint8Array(0);

/** Position of a block in its table. */
export interface BlockHandle {
  readonly offset: number;
  readonly size: number;
}

/** Reads blocks of a LevelDB table (doc/table_format.md), one at a time and into the same memory. */
export class TableFile {
  /** The entries of the current block are `bytes[at, end)`. */
  bytes: Uint8Array = new Uint8Array(0);
  at = 0;
  end = 0;
  readonly #fd: number;
  readonly #fileBytes: number;
  readonly #isVerified: boolean;
  readonly #memory: BlockMemory;
  /** The part of the file that was read last, which starts there at `#windowAt`. */
  #window: Uint8Array;
  #windowAt = 0;
  #windowBytes = 0;
  #plain: Uint8Array = new Uint8Array(0);

  /** @param isVerified whether the checksum of each block is compared */
  constructor(fd: number, fileBytes: number, isVerified: boolean, memory: BlockMemory) {
    this.#memory = memory;
    this.#window = memory.take();
    this.#fd = fd;
    this.#fileBytes = fileBytes;
    this.#isVerified = isVerified;
  }

  /** Reads the block that lists all others. @throws StoreCorruptError */
  openIndex(): void {
    const footer = this.#read(this.#fileBytes - FOOTER_BYTES, FOOTER_BYTES);
    const metaIndex = readHandle(this.#window, footer);
    this.openBlock(readHandle(this.#window, metaIndex.next));
  }

  /** @throws StoreCorruptError */
  openBlock({ offset, size }: BlockHandle): void {
    const at = this.#read(offset, size + TRAILER_BYTES);
    const window = this.#window;
    const type = window[at + size];
    if (this.#isVerified && crc32c(0, window, at, at + size + 1) !== unmaskCrc(u32(window, at + size + 1)))
      throw damaged("a block does not match its checksum");
    if (type === PLAIN) {
      this.bytes = window;
      this.at = at;
      this.end = at + size;
    } else {
      const plain = type === SNAPPY ? readVarint(window, at) : undefined;
      if (plain === undefined || plain.value > BLOCK_BYTES_MAX) throw damaged("a block has an unknown compression");
      if (plain.value > this.#plain.length) this.#plain = new Uint8Array(2 * plain.value);
      this.bytes = this.#plain;
      this.at = 0;
      this.end = unsnappyInto(window, plain.next, at + size, this.#plain);
      if (this.end !== plain.value) throw damaged("a block cannot be decompressed");
    }
    // The restart points follow the entries, and then their number.
    this.end -= 4 * (1 + u32(this.bytes, this.end - 4));
    if (!(this.end >= this.at)) throw damaged("a block has no entries");
  }

  /** Releases the memory. Nothing can be read afterwards. */
  close(): void {
    this.#memory.release(this.#window);
    this.#window = NOTHING;
    this.#windowBytes = 0;
  }

  /** Reads `length` bytes of the file into the window and returns where they start there. */
  #read(offset: number, length: number): number {
    if (offset >= this.#windowAt && offset + length <= this.#windowAt + this.#windowBytes)
      return offset - this.#windowAt;
    const wanted = Math.min(Math.max(length, BLOCK_MEMORY_BYTES), this.#fileBytes - offset);
    if (offset < 0 || wanted < length) throw damaged("a block is outside the file");
    if (wanted > this.#window.length) {
      this.#memory.release(this.#window);
      this.#window = new Uint8Array(wanted);
    }
    for (let got = 0; got < wanted; ) {
      const n = readSync(this.#fd, this.#window, got, wanted - got, offset + got);
      if (n === 0) throw damaged("the file was truncated");
      got += n;
    }
    this.#windowAt = offset;
    this.#windowBytes = wanted;
    return 0;
  }
}

/** Decodes the position of a block and returns it with the offset of what follows. @throws StoreCorruptError */
export function readHandle(bytes: Uint8Array, at: number): BlockHandle & { readonly next: number } {
  const offset = readVarint(bytes, at);
  const size = offset && readVarint(bytes, offset.next);
  if (offset === undefined || size === undefined) throw damaged("the position of a block cannot be decoded");
  return { offset: offset.value, size: size.value, next: size.next };
}

/** Reads an unsigned little-endian integer. */
export function u32(bytes: Uint8Array, at: number): number {
  const low = (bytes[at] as number) | ((bytes[at + 1] as number) << 8) | ((bytes[at + 2] as number) << 16);
  return (low | ((bytes[at + 3] as number) << 24)) >>> 0;
}

export function damaged(what: string): StoreCorruptError {
  return new StoreCorruptError(`a table of the store is damaged: ${what}`);
}
