import { NameList } from "./name-list.ts";

/** Numbers stored for each key: its latest change and the checksum of that. */
const STRIDE = 2;
const SLOTS = 4_096;
/** Stored in place of the checksum of a deleted key, to distinguish it from a new one. */
const DELETED = 1;

/**
 * The latest change of each key during an import, by name. Most keys of many stores have a single change, so names are only listed until
 * one has to be found. From then on a hash table over plain numbers indexes them.
 */
export class ImportedKeys {
  /** Number of existing keys. */
  live = 0;
  readonly #names: NameList;
  #keys: Uint32Array;
  /**
   * Two numbers for each slot: the hash of a key, and its index plus one, so that 0 marks a free slot. Empty until a key has to be found.
   */
  #slots = new Uint32Array(0);

  /** @param bytes approximate total size of the names; the buffers grow if needed */
  constructor(bytes = 0) {
    this.#names = new NameList(bytes);
    this.#keys = new Uint32Array(STRIDE * Math.ceil(bytes / 32 + 64));
  }

  /** Adds a key that does not exist, and returns its index. */
  create(bytes: Uint8Array, from: number, end: number): number {
    return this.#slots.length === 0 ? this.#add(bytes, from, end) : this.find(bytes, from, end);
  }

  /** Returns the index of the key `bytes[from, end)`, and adds it if it is new. */
  find(bytes: Uint8Array, from: number, end: number): number {
    if (8 * this.#names.count >= 3 * this.#slots.length) this.#index();
    const hash = hashOf(bytes, from, end);
    const slots = this.#slots;
    const mask = slots.length - 1;
    let slot = (hash << 1) & mask;
    for (let found = slots[slot + 1] as number; found !== 0; found = slots[slot + 1] as number) {
      if (slots[slot] === hash && this.#names.equals(found - 1, bytes, from, end)) return found - 1;
      slot = (slot + 2) & mask;
    }
    slots[slot] = hash;
    slots[slot + 1] = this.#names.count + 1;
    return this.#add(bytes, from, end);
  }

  /** Returns the number of the key's latest put; 0 if the key does not exist. */
  change(key: number): number {
    return this.#keys[key * STRIDE] as number;
  }

  /** Reports whether neither {@link put} nor {@link delete} was called for the key. */
  isNew(key: number): boolean {
    return this.#keys[key * STRIDE] === 0 && this.#keys[key * STRIDE + 1] === 0;
  }

  /** Returns the checksum passed to {@link put}. */
  checksum(key: number): number {
    return this.#keys[key * STRIDE + 1] as number;
  }

  put(key: number, change: number, checksum: number): void {
    if (this.#keys[key * STRIDE] === 0) this.live++;
    this.#keys[key * STRIDE] = change;
    this.#keys[key * STRIDE + 1] = checksum;
  }

  delete(key: number): void {
    if (this.#keys[key * STRIDE] !== 0) this.live--;
    this.#keys[key * STRIDE] = 0;
    this.#keys[key * STRIDE + 1] = DELETED;
  }

  #add(bytes: Uint8Array, from: number, end: number): number {
    const key = this.#names.count;
    this.#names.add(bytes, from, end);
    if (key * STRIDE === this.#keys.length) {
      const longer = new Uint32Array(2 * this.#keys.length);
      longer.set(this.#keys);
      this.#keys = longer;
    }
    return key;
  }

  /** Creates a hash table that is at most three eighths full, and large enough for as many more keys. */
  #index(): void {
    let length = SLOTS;
    while (3 * length < 16 * this.#names.count) length *= 2;
    const slots = new Uint32Array(length);
    const mask = length - 1;
    this.#names.forEach((bytes, end, key) => {
      const hash = hashOf(bytes, 0, end);
      let slot = (hash << 1) & mask;
      while (slots[slot + 1] !== 0) slot = (slot + 2) & mask;
      slots[slot] = hash;
      slots[slot + 1] = key + 1;
    });
    this.#slots = slots;
  }
}

/** Mixes four bytes at a time, so that keys with few different bytes get different slots. */
function hashOf(bytes: Uint8Array, from: number, end: number): number {
  let hash = end - from;
  let i = from;
  for (; i + 4 <= end; i += 4) {
    const word =
      (bytes[i] as number) |
      ((bytes[i + 1] as number) << 8) |
      ((bytes[i + 2] as number) << 16) |
      ((bytes[i + 3] as number) << 24);
    hash = Math.imul(hash ^ word, 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  for (; i < end; i++) hash = Math.imul(hash ^ (bytes[i] as number), 0x01000193);
  hash = Math.imul(hash ^ (hash >>> 13), 0x85ebca6b);
  return (hash ^ (hash >>> 16)) >>> 0;
}
