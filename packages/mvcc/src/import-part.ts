import type { Revision } from "@keelson/types";
import { NameList, type StoredNames } from "./name-list.ts";

/** The first change of an {@link EarlierKeys earlier key} in a part of an import. */
export type FirstChange = "old" | "delete" | "put";

const CHANGES: readonly FirstChange[] = ["old", "delete", "put"];

/** Keys that a part of an import changes but does not create, so that their last changes before it are in another part. */
export class EarlierKeys {
  readonly #names = new NameList();
  readonly #changes: number[] = [];

  add(bytes: Uint8Array, from: number, end: number, change: FirstChange): void {
    this.#names.add(bytes, from, end);
    this.#changes.push(CHANGES.indexOf(change));
  }

  /** Returns the keys in a form that a thread can post. */
  toStored(): StoredEarlierKeys {
    return { names: this.#names.toStored(), changes: Uint8Array.from(this.#changes) };
  }
}

export interface StoredEarlierKeys {
  readonly names: StoredNames;
  readonly changes: Uint8Array;
}

/** Calls `visit` with each key, `bytes[0, length)`, until it returns false. Reports whether it never did. */
export function everyEarlierKey(
  { names, changes }: StoredEarlierKeys,
  visit: (bytes: Uint8Array, length: number, change: FirstChange) => boolean,
): boolean {
  let isEvery = true;
  NameList.of(names).forEach((bytes, length, i) => {
    isEvery &&= visit(bytes, length, CHANGES[changes[i] as number] as FirstChange);
  });
  return isEvery;
}

/** The result of importing the later revisions, which the import of the earlier ones includes. A thread can post it. */
export interface ImportPart {
  /** Last revision before the part. */
  readonly after: Revision;
  readonly revision: Revision;
  /** Number of keys that exist after the part and were changed in it. */
  readonly live: number;
  readonly earlier: StoredEarlierKeys;
  readonly hashLow: number;
  readonly hashHigh: number;
  readonly isSparse: boolean;
}
