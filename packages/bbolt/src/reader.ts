import { BboltError, damaged } from "./errors.ts";
import { asBuffer, BRANCH, BUCKET_HEADER_BYTES, ELEMENT_BYTES, LEAF, PAGE_HEADER_BYTES } from "./format.ts";
import { elementCount, Leaf } from "./leaf.ts";
import { type Meta, readMeta } from "./meta.ts";
import type { PageSource } from "./page-source.ts";

/** Entry of a bucket: a value or a nested bucket. Keys and values are views that stay valid. */
export interface BboltEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** Set if the entry is a bucket; `value` is then its encoding. */
  readonly bucket?: BboltBucket;
}

/**
 * Reads a bbolt database. Every page is checked when it is read: its type, its bounds, the order of its keys, and that it is referenced
 * only once. A damaged or malicious file therefore causes a {@link BboltError} with the page number, not an endless loop or wrong data.
 */
export class BboltReader {
  /** The valid meta page with the higher transaction id. */
  readonly meta: Meta;
  /** Contains all buckets. */
  readonly root: BboltBucket;

  /** @throws BboltError */
  constructor(source: PageSource) {
    this.meta = readMeta(source);
    this.root = new BboltBucket({ source, meta: this.meta }, this.meta.root, 0n, undefined);
  }

  /** Returns a bucket by name. */
  bucket(name: string): BboltBucket | undefined {
    const wanted = Buffer.from(name, "utf8");
    for (const entries of this.root.chunks()) {
      for (const { key, bucket } of entries) if (wanted.equals(key)) return bucket;
    }
    return undefined;
  }
}

interface Database {
  readonly source: PageSource;
  readonly meta: Meta;
}

/** Page to be read, with the range of keys that its parent allows. */
interface Step {
  readonly page: number;
  readonly from: Uint8Array | undefined;
  readonly below: Uint8Array | undefined;
}

/** Selects the leaf pages that may contain a key of `[gte, lt)`. */
export interface LeafRange {
  /** First key of the range. Default: from the start. */
  readonly gte?: Uint8Array | undefined;
  /** Key before which the range ends. Default: to the end. */
  readonly lt?: Uint8Array | undefined;
}

/** Number of pages of a level from which on its middle is about the middle of the bucket. */
const LEVEL_PAGES_MIN = 64;

/** Sorted map of byte strings in the database. */
export class BboltBucket {
  /** Counter for applications. etcd does not use it. */
  readonly sequence: bigint;
  readonly #db: Database;
  readonly #root: number;
  readonly #inline: Uint8Array | undefined;

  /** @param inline leaf page of a small bucket, which is stored in the bucket's entry @internal */
  constructor(db: Database, root: number, sequence: bigint, inline: Uint8Array | undefined) {
    this.#db = db;
    this.#root = root;
    this.sequence = sequence;
    this.#inline = inline;
  }

  /**
   * Iterates over the leaf pages in key order, without creating an object for each entry. A page is valid only until the next one is read.
   *
   * @throws BboltError
   */
  leaves(range: LeafRange = {}): Generator<Leaf> {
    const { source } = this.#db;
    return this.#leaves((at, length) => source.borrow?.(at, length) ?? source.read(at, length), range);
  }

  /** Returns a key that follows about half of the pages, or undefined if the bucket has few. @throws BboltError */
  middle(): Uint8Array | undefined {
    if (this.#inline !== undefined) return undefined;
    const { source, meta } = this.#db;
    const seen = new Uint8Array(Math.ceil(meta.pages / 8));
    let level: Step[] = [{ page: this.#root, from: undefined, below: undefined }];
    while (level.length < LEVEL_PAGES_MIN) {
      const next = level.flatMap((step) => {
        const page = this.#page(step.page, seen, (at, length) => source.read(at, length));
        return page.readUInt16LE(8) === BRANCH ? branchChildren(step, page) : [];
      });
      if (next.length === 0) return undefined;
      level = next;
    }
    return level[Math.floor(level.length / 2)]?.from;
  }

  *#leaves(read: PageSource["read"], { gte, lt }: LeafRange = {}): Generator<Leaf> {
    if (this.#inline !== undefined) {
      yield new Leaf(0, asBuffer(this.#inline), undefined);
      return;
    }
    const { pages } = this.#db.meta;
    const seen = new Uint8Array(Math.ceil(pages / 8));
    const stack: Step[] = [{ page: this.#root, from: undefined, below: undefined }];
    let last: Uint8Array | undefined;
    for (let step = stack.pop(); step !== undefined; step = stack.pop()) {
      if (gte !== undefined && step.below !== undefined && !isBelow(gte, step.below)) continue;
      if (lt !== undefined && step.from !== undefined && !isBelow(step.from, lt)) continue;
      const bytes = this.#page(step.page, seen, read);
      const flags = bytes.readUInt16LE(8);
      if (flags === BRANCH) {
        // A copy, because its keys are needed while its children are read.
        stack.push(...branchChildren(step, Buffer.from(bytes)).reverse());
        continue;
      }
      if (flags !== LEAF) throw damaged(step.page, `flags ${flags.toString(16)} where a branch or leaf page must be`);
      const leaf = new Leaf(step.page, bytes, last);
      if (leaf.count === 0) continue;
      last = new Uint8Array(leaf.key(leaf.count - 1));
      if (isBelow(leaf.key(0), step.from) || (step.below !== undefined && !isBelow(last, step.below))) {
        throw damaged(step.page, "its keys are outside the range of its parent page");
      }
      yield leaf;
    }
  }

  /** Iterates over the entries in key order, one leaf page at a time. @throws BboltError */
  *chunks(): Generator<readonly BboltEntry[]> {
    const { source } = this.#db;
    for (const leaf of this.#leaves((at, length) => source.read(at, length)))
      yield Array.from({ length: leaf.count }, (_, i) => this.#entry(leaf, i));
  }

  /** Iterates over the entries in key order. @throws BboltError */
  *entries(): Generator<BboltEntry> {
    for (const chunk of this.chunks()) yield* chunk;
  }

  /** Returns a page with its overflow pages. Checks that they are in the file and were not read before. */
  #page(id: number, seen: Uint8Array, read: PageSource["read"]): Buffer {
    const { pageBytes, pages } = this.#db.meta;
    if (!(id >= 2 && id < pages)) throw damaged(id, `there is no such page; the file has ${pages}`);
    const first = asBuffer(read(id * pageBytes, pageBytes));
    if (first.readUInt32LE(0) + 2 ** 32 * first.readUInt32LE(4) !== id)
      throw damaged(id, `its header has the id ${first.readBigUInt64LE(0)}`);
    const overflow = first.readUInt32LE(12);
    if (id + overflow >= pages) throw damaged(id, `its ${overflow} more pages go beyond the end of the file`);
    for (let page = id; page <= id + overflow; page++) {
      const bit = 1 << (page & 7);
      if (((seen[page >> 3] as number) & bit) !== 0) throw damaged(page, "the tree refers to it twice");
      seen[page >> 3] = (seen[page >> 3] as number) | bit;
    }
    return overflow === 0 ? first : asBuffer(read(id * pageBytes, (overflow + 1) * pageBytes));
  }

  #entry(leaf: Leaf, i: number): BboltEntry {
    const key = leaf.key(i);
    const value = leaf.bytes.subarray(leaf.valueAt(i), leaf.end(i));
    return leaf.isBucket(i) ? { key, value, bucket: this.#child(leaf.page, value) } : { key, value };
  }

  #child(page: number, stored: Buffer): BboltBucket {
    if (stored.length < BUCKET_HEADER_BYTES) throw damaged(page, "a bucket's header is cut short");
    const root = Number(stored.readBigUInt64LE(0));
    const inline = root === 0 ? stored.subarray(BUCKET_HEADER_BYTES) : undefined;
    if (inline !== undefined && inline.length < PAGE_HEADER_BYTES) throw damaged(page, "a small bucket is cut short");
    return new BboltBucket(this.#db, root, stored.readBigUInt64LE(8), inline);
  }
}

function branchChildren(step: Step, page: Buffer): Step[] {
  const count = elementCount(step.page, page);
  if (count === 0) throw damaged(step.page, "a branch page without children");
  const keys: Uint8Array[] = [];
  for (let i = 0; i < count; i++) {
    const at = PAGE_HEADER_BYTES + i * ELEMENT_BYTES;
    const keyAt = at + page.readUInt32LE(at);
    const end = keyAt + page.readUInt32LE(at + 4);
    if (end > page.length) throw damaged(step.page, `element ${i} has wrong sizes`);
    const key = page.subarray(keyAt, end);
    const before = keys.at(-1);
    if (before !== undefined && !isBelow(before, key)) throw damaged(step.page, `key ${i} is out of order`);
    keys.push(key);
  }
  return keys.map((key, i) => ({
    page: Number(page.readBigUInt64LE(PAGE_HEADER_BYTES + i * ELEMENT_BYTES + 8)),
    from: key,
    below: keys[i + 1] ?? step.below,
  }));
}

function isBelow(a: Uint8Array, b: Uint8Array | undefined): boolean {
  return b !== undefined && Buffer.compare(a, b) < 0;
}

/** Reports whether a file is a bbolt database, by its meta pages. */
export function isBbolt(source: PageSource): boolean {
  try {
    readMeta(source);
    return true;
  } catch (error) {
    if (error instanceof BboltError) return false;
    throw error;
  }
}
