import { putVarint } from "@keelson/types/wire";
import { VarintReader } from "./codec.ts";

/** Distance of names that are stored whole. A comparison decodes at most this number of names. */
const INTERVAL = 16;
/** Upper limit of the size of two varints. */
const LENGTHS_BYTES = 16;

/** The content of a {@link NameList}, which a thread can post. */
export interface StoredNames {
  readonly bytes: Uint8Array;
  readonly count: number;
  /** Size of the longest name. */
  readonly longest: number;
}

/**
 * Stores names in the order in which they are added. A name omits the prefix that it shares with the one before it, which leaves a few
 * bytes of names that are added in about their order.
 */
export class NameList {
  count = 0;
  /** The encoded names. Each has the length of the prefix that it shares with the one before it, the length of the rest, and the rest. */
  #bytes: Uint8Array;
  #end = 0;
  /** Positions of the whole names. */
  readonly #starts: number[] = [];
  #last = new Uint8Array(1_024);
  #lastBytes = 0;

  /** @param bytes approximate total size of the names, whose memory is used only as needed */
  constructor(bytes = 0) {
    this.#bytes = new Uint8Array(bytes + 4_096);
  }

  /** Returns a list for {@link forEach}, to which nothing can be added. */
  static of({ bytes, count, longest }: StoredNames): NameList {
    const list = new NameList();
    list.#bytes = bytes;
    list.count = count;
    list.#last = new Uint8Array(longest);
    return list;
  }

  toStored(): StoredNames {
    return { bytes: this.#bytes.slice(0, this.#end), count: this.count, longest: this.#last.length };
  }

  /** Size of the stored names. */
  get bytes(): number {
    return this.#end;
  }

  /** Adds the name `bytes[from, end)`. */
  add(bytes: Uint8Array, from: number, end: number): void {
    const length = end - from;
    if (length > this.#last.length) this.#last = extended(this.#last, 2 * length);
    if (this.#end + length + LENGTHS_BYTES > this.#bytes.length)
      this.#bytes = extended(this.#bytes, 2 * (this.#end + length + LENGTHS_BYTES));
    const last = this.#last;
    const out = this.#bytes;
    const isWhole = this.count % INTERVAL === 0;
    if (isWhole) this.#starts.push(this.#end);
    const least = isWhole ? 0 : Math.min(length, this.#lastBytes);
    let shared = 0;
    while (shared < least && last[shared] === bytes[from + shared]) shared++;
    let at = putVarint(out, putVarint(out, this.#end, shared), length - shared);
    for (let i = shared; i < length; i++) {
      const byte = bytes[from + i] as number;
      last[i] = byte;
      out[at++] = byte;
    }
    this.#end = at;
    this.#lastBytes = length;
    this.count++;
  }

  /** Reports whether a name equals `bytes[from, end)`. */
  equals(index: number, bytes: Uint8Array, from: number, end: number): boolean {
    const names = this.#bytes;
    const reader = new VarintReader(names, this.#starts[Math.floor(index / INTERVAL)] as number);
    // Length of the prefix that the current name has in common with `bytes`.
    let common = 0;
    for (let i = index % INTERVAL; ; i--) {
      const shared = reader.next();
      const rest = reader.next();
      if (shared <= common) {
        common = shared;
        const least = Math.min(shared + rest, end - from);
        for (let k = reader.at; common < least && names[k] === bytes[from + common]; k++) common++;
      }
      if (i === 0) return common === end - from && common === shared + rest;
      reader.at += rest;
    }
  }

  /** Calls `visit` with each name, `bytes[0, length)`. */
  forEach(visit: (bytes: Uint8Array, length: number, index: number) => void): void {
    const name = new Uint8Array(this.#last.length);
    const reader = new VarintReader(this.#bytes, 0);
    for (let i = 0; i < this.count; i++) {
      const shared = reader.next();
      const length = shared + reader.next();
      for (let k = shared; k < length; k++) name[k] = this.#bytes[reader.at++] as number;
      visit(name, length, i);
    }
  }
}

function extended(from: Uint8Array, length: number): Uint8Array<ArrayBuffer> {
  const to = new Uint8Array(length);
  to.set(from);
  return to;
}
