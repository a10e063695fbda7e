import type { Revision } from "@keelson/types";
import { assertSub, putU32, recordKey } from "./codec.ts";
import { CorruptValueError, MissingRevisionError } from "./errors.ts";
import { EarlierKeys, everyEarlierKey, type ImportPart } from "./import-part.ts";
import { ImportedKeys } from "./imported-keys.ts";
import { compactionMetaKey, currentMetaKey, encodeCompactionMeta, encodeCurrentMeta } from "./meta.ts";
import { StateHash } from "./state-hash.ts";
import { UpstreamReader } from "./upstream-reader.ts";
import { UpstreamRevision } from "./upstream-revision.ts";

/** Receives the records of a new store in key order. */
export interface ImportTarget {
  /** The buffer for values. {@link begin} may replace it. */
  readonly bytes: Uint8Array;
  /** Starts a record and returns the position in {@link bytes} for its value. The key is reused for the next record. */
  begin(key: Uint8Array, valueBytes: number): number;
  /** Ends a record whose value was written. */
  end(): void;
}

export interface ImportOptions {
  readonly target: ImportTarget;
  readonly prefix: number;
  /** 0 if the source was never compacted. Unreadable records below this revision are omitted. */
  readonly compactRevision: Revision;
  /** The `hidden` that an earlier import of the same source returned. */
  readonly hidden?: Uint8Array | undefined;
  /** Approximate total size of the keys' names. */
  readonly nameBytes?: number;
  /** Set if only the changes after this revision are imported, for {@link MvccImport.join}. */
  readonly after?: Revision | undefined;
}

/** The result of an import. */
export interface ImportResult {
  readonly revision: Revision;
  /** Number of existing keys. */
  readonly keys: number;
  /** Records about the store as a whole, which also have to be stored. Their keys are below all others. */
  readonly meta: readonly (readonly [key: Uint8Array, value: Uint8Array])[];
  /**
   * Set if the source is in the middle of a compaction, so that later changes hide some of its records. The target is
   * then unusable: import the source again into an empty one, with this value.
   */
  readonly hidden: Uint8Array | undefined;
}

/**
 * Creates a store from the changes of an upstream etcd, in the order of their revisions, with the same revisions,
 * versions and history. Keeps in memory only the names of the keys and the changes of one revision.
 */
export class MvccImport {
  readonly #target: ImportTarget;
  readonly #prefix: number;
  readonly #compactRevision: Revision;
  readonly #at: Uint8Array;
  readonly #reader = new UpstreamReader();
  readonly #group: UpstreamRevision;
  readonly #keys: ImportedKeys;
  readonly #hash = new StateHash();
  #lastMain: Revision;
  /** Whether changes of the compact revision are missing, so that later compactions must not visit it. */
  #isSparse = true;
  /** Number of changes so far, including those that are not written. */
  #changes = 0;
  /** Bit set of the changes that later ones hide, see {@link ImportResult.hidden}. */
  #hidden: Uint8Array;
  #isComplete = true;
  readonly #after: Revision | undefined;
  readonly #earlier = new EarlierKeys();

  constructor({ target, prefix, compactRevision, hidden, nameBytes, after }: ImportOptions) {
    this.#group = new UpstreamRevision(this.#reader);
    this.#keys = new ImportedKeys(nameBytes);
    this.#target = target;
    this.#prefix = prefix;
    this.#at = recordKey(prefix, 0, 0);
    this.#compactRevision = compactRevision;
    this.#hidden = hidden ?? new Uint8Array(0);
    this.#after = after;
    this.#lastMain = Math.max(compactRevision, after ?? 0, 1);
  }

  /**
   * Adds the next change. Its key in the bucket is `bytes[keyAt, valueAt)`, its value `bytes[valueAt, end)`. The bytes
   * must not change until {@link endPage}.
   *
   * @throws MissingRevisionError @throws CorruptValueError
   */
  add(bytes: Uint8Array, keyAt: number, valueAt: number, end: number): void {
    const reader = this.#reader;
    reader.readKey(bytes, keyAt, valueAt);
    const { main } = reader;
    if (main !== this.#group.main) {
      this.#flush();
      this.#group.begin(main);
      reader.readKey(bytes, keyAt, valueAt);
    }
    reader.readValue(bytes, valueAt, end);
    this.#group.add();
  }

  /** Must be called before `bytes`, which contains the last changes, is overwritten. */
  endPage(bytes: Uint8Array): void {
    this.#group.endPage(bytes);
  }

  /** Ends an import with `after`. Returns undefined if the source cannot be imported in parts. */
  finishPart(): ImportPart | undefined {
    this.#flush();
    if (!this.#isComplete) return undefined;
    return {
      after: this.#after ?? 0,
      revision: this.#lastMain,
      live: this.#keys.live,
      earlier: this.#earlier.toStored(),
      hashLow: this.#hash.low,
      hashHigh: this.#hash.high,
      isSparse: this.#isSparse,
    };
  }

  /**
   * Adds the changes of all later revisions, which another import has written. Returns false if the source cannot be imported in parts: it is
   * damaged, or the later changes hide earlier ones.
   */
  join(part: ImportPart): boolean {
    this.#flush();
    this.#group.begin(0);
    if (this.#lastMain !== Math.max(this.#compactRevision, part.after, 1)) return false;
    this.#lastMain = part.revision;
    if (part.after < this.#compactRevision) this.#isSparse = part.isSparse;
    const hash = this.#hash;
    const keys = this.#keys;
    const isWhole = everyEarlierKey(part.earlier, (bytes, length, change) => {
      const key = keys.find(bytes, 0, length);
      if (keys.change(key) === 0) return change !== "delete";
      hash.remove(keys.checksum(key));
      keys.delete(key);
      return change !== "old";
    });
    keys.live += part.live;
    hash.low = (hash.low + part.hashLow) >>> 0;
    hash.high = (hash.high + part.hashHigh) >>> 0;
    return isWhole && this.#isComplete;
  }

  /** Ends the import. */
  finish(): ImportResult {
    this.#flush();
    const revision = this.#lastMain;
    const compactRevision = this.#compactRevision;
    const { low, high } = this.#hash;
    const keys = this.#keys.live;
    const meta: [Uint8Array, Uint8Array][] = [];
    if (revision > 1) {
      const current = { revision, liveKeys: keys, hashLow: low, hashHigh: high };
      meta.push([currentMetaKey(this.#prefix), encodeCurrentMeta(current)]);
    }
    if (compactRevision > 0) {
      const cursorMain = Math.max(this.#isSparse ? compactRevision + 1 : compactRevision, 2);
      const compaction = { compactRevision, cursorMain, cursorSub: 0, done: true };
      meta.push([compactionMetaKey(this.#prefix), encodeCompactionMeta(compaction)]);
    }
    return { revision, keys, meta, hidden: this.#isComplete ? undefined : this.#hidden };
  }

  #flush(): void {
    const group = this.#group;
    if (group.count === 0) return;
    const { main } = group;
    if (main > this.#compactRevision) {
      if (main !== this.#lastMain + 1)
        throw new MissingRevisionError(`revision ${this.#lastMain + 1} is missing`, { found: main });
      this.#lastMain = main;
    }
    const kept = group.withoutRepeats(this.#keys);
    // Which changes to keep depends on the earlier ones.
    if (kept !== undefined && this.#after !== undefined) this.#isComplete = false;
    group.load(0);
    if (main === this.#compactRevision) this.#isSparse = kept === undefined && (group.isSparse || isMark(this.#reader));
    for (let i = 0; i < (kept?.length ?? group.count); i++) {
      group.load(kept?.[i] ?? i);
      if (kept === undefined) this.#change(this.#reader.sub, group.lastSub - this.#reader.sub);
      else this.#change(i, kept.length - 1 - i);
    }
  }

  /** Processes the change in the reader. */
  #change(sub: number, following: number): void {
    const reader = this.#reader;
    const { main, isTombstone } = reader;
    const isOld = main <= this.#compactRevision;
    if (!isTombstone && (reader.version < 1 || reader.createRevision < 1 || reader.createRevision > main)) {
      if (isOld && isMark(reader)) return;
      throw new CorruptValueError(`the put of revision ${main}/${sub} has no version`, { main, sub });
    }
    const number = ++this.#changes;
    const isNew = !isTombstone && reader.version === 1;
    const key = this.#keys[isNew ? "create" : "find"](reader.bytes, reader.keyAt, reader.keyEnd);
    const before = this.#keys.change(key);
    const isEarlier = this.#after !== undefined && !isNew && this.#keys.isNew(key);
    if (isEarlier)
      this.#earlier.add(reader.bytes, reader.keyAt, reader.keyEnd, isOld ? "old" : isTombstone ? "delete" : "put");
    if (before > 0) this.#hash.remove(this.#keys.checksum(key));
    if (before > 0 && isOld) this.#hide(before);
    if (isTombstone) {
      if (before === 0 && !isOld && !isEarlier)
        throw new MissingRevisionError(`the change before revision ${main} is missing`, { main });
      this.#keys.delete(key);
      // Omits a delete that is unreadable, or whose revision no later compaction visits.
      if (!isOld || (main === this.#compactRevision && !this.#isSparse)) this.#write(sub, following);
      return;
    }
    assertSub(sub);
    const checksum = this.#isHidden(number) ? 0 : this.#write(sub, following);
    this.#hash.add(checksum);
    this.#keys.put(key, number, checksum);
  }

  /** Writes the last change that was read, and returns its checksum. */
  #write(sub: number, following: number): number {
    // The target is unusable in any case.
    if (!this.#isComplete) return 0;
    const { main, recordBytes } = this.#reader;
    const key = this.#at;
    putU32(key, 2, Math.floor(main / 2 ** 32));
    putU32(key, 6, main);
    putU32(key, 10, sub);
    const at = this.#target.begin(key, recordBytes);
    const checksum = this.#reader.write(this.#target.bytes, at, key, following);
    this.#target.end();
    return checksum;
  }

  #isHidden(change: number): boolean {
    return (((this.#hidden[Math.floor(change / 8)] ?? 0) >> (change % 8)) & 1) === 1;
  }

  #hide(change: number): void {
    if (this.#isHidden(change)) return;
    this.#isComplete = false;
    const at = Math.floor(change / 8);
    if (at >= this.#hidden.length) {
      const longer = new Uint8Array(2 * at + 64);
      longer.set(this.#hidden);
      this.#hidden = longer;
    }
    this.#hidden[at] = (this.#hidden[at] as number) | (1 << (change % 8));
  }
}

/** Returns whether this is the empty record that a restore with --bump-revision writes at the compact revision. */
function isMark({ keyAt, keyEnd, version }: UpstreamReader): boolean {
  return keyAt === keyEnd && version === 0;
}
