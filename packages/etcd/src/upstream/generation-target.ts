import type { ImportTarget } from "@keelson/mvcc";
import type { StoreBuilder } from "@keelson/storage/builder";
import { join } from "../core/keys.ts";

/** Prefixes each key with the generation. */
export class GenerationTarget implements ImportTarget {
  readonly #store: StoreBuilder;
  readonly #prefixBytes: number;
  #key: Uint8Array;

  constructor(store: StoreBuilder, prefix: Uint8Array) {
    this.#store = store;
    this.#prefixBytes = prefix.length;
    this.#key = prefix;
  }

  get bytes(): Uint8Array {
    return this.#store.bytes;
  }

  begin(key: Uint8Array, valueBytes: number): number {
    const { length } = key;
    const at = this.#prefixBytes;
    if (this.#key.length !== at + length) this.#key = join(this.#key.subarray(0, at), key);
    for (let i = 0; i < length; i++) this.#key[at + i] = key[i] as number;
    return this.#store.begin(this.#key, valueBytes);
  }

  end(): void {
    this.#store.end();
  }
}
