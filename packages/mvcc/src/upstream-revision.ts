import type { LeaseId, Revision } from "@keelson/types";
import { MissingRevisionError } from "./errors.ts";
import type { ImportedKeys } from "./imported-keys.ts";
import type { UpstreamReader } from "./upstream-reader.ts";

/** Numbers stored for each change: those of a {@link UpstreamReader}, and 1 for a delete. */
const STRIDE = 8;

/**
 * The changes of one revision. They are written when all are known, because each record contains the number of those
 * that follow.
 */
export class UpstreamRevision {
  main: Revision = 0;
  count = 0;
  lastSub = 0;
  /** Whether a sub-revision is missing. */
  isSparse = false;
  /** Whether a key may have changed twice. In that case one of its changes is a delete or a later version. */
  #mayRepeat = false;
  readonly #reader: UpstreamReader;
  #numbers = new Float64Array(64 * STRIDE);
  readonly #leases: LeaseId[] = [];
  /** The buffer that contains each change. */
  readonly #buffers: Uint8Array[] = [];
  /** Number of changes whose pages were copied. */
  #copied = 0;

  /** @param reader holds the change that is added or loaded */
  constructor(reader: UpstreamReader) {
    this.#reader = reader;
  }

  begin(main: Revision): void {
    this.main = main;
    this.count = 0;
    this.isSparse = false;
    this.#mayRepeat = false;
    this.#copied = 0;
  }

  /** Adds the last change that was read. */
  add(): void {
    const from = this.#reader;
    const at = this.count * STRIDE;
    if (at === this.#numbers.length) {
      const longer = new Float64Array(2 * at);
      longer.set(this.#numbers);
      this.#numbers = longer;
    }
    const to = this.#numbers;
    to[at] = from.sub;
    to[at + 1] = from.isTombstone ? 1 : 0;
    to[at + 2] = from.keyAt;
    to[at + 3] = from.keyEnd;
    to[at + 4] = from.valueAt;
    to[at + 5] = from.valueEnd;
    to[at + 6] = from.createRevision;
    to[at + 7] = from.version;
    this.#leases[this.count] = from.lease;
    this.#buffers[this.count] = from.bytes;
    if (from.sub !== this.count) this.isSparse = true;
    if (from.isTombstone || from.version > 1) this.#mayRepeat = true;
    this.lastSub = from.sub;
    this.count++;
  }

  /** Loads a change into the reader, as if it had just been read. */
  load(i: number): void {
    const to = this.#reader;
    const from = this.#numbers;
    const at = i * STRIDE;
    to.main = this.main;
    to.sub = from[at] as number;
    to.isTombstone = from[at + 1] === 1;
    to.keyAt = from[at + 2] as number;
    to.keyEnd = from[at + 3] as number;
    to.valueAt = from[at + 4] as number;
    to.valueEnd = from[at + 5] as number;
    to.createRevision = from[at + 6] as number;
    to.version = from[at + 7] as number;
    to.lease = this.#leases[i] as LeaseId;
    to.bytes = this.#buffers[i] as Uint8Array;
  }

  /** Copies a page that is about to be overwritten, if it contains changes of this revision. */
  endPage(bytes: Uint8Array): void {
    if (this.#copied === this.count) return;
    const copy = bytes.slice();
    for (; this.#copied < this.count; this.#copied++) this.#buffers[this.#copied] = copy;
  }

  /**
   * In upstream, a nested transaction can put a key and delete it in the same revision. Only the last of these changes
   * is visible, and here a key changes once per revision. Returns the changes to keep, or undefined for all.
   *
   * @throws MissingRevisionError if none is left
   */
  withoutRepeats(keys: ImportedKeys): readonly number[] | undefined {
    if (this.count === 1 || !this.#mayRepeat) return undefined;
    const last = new Map<number, number>();
    for (let i = 0; i < this.count; i++) {
      this.load(i);
      last.set(keys.find(this.#reader.bytes, this.#reader.keyAt, this.#reader.keyEnd), i);
    }
    if (last.size === this.count) return undefined;
    const kept = [...last].filter(([key, i]) => this.#numbers[i * STRIDE + 1] === 0 || keys.change(key) !== 0);
    if (kept.length > 0) return kept.map(([, i]) => i).toSorted((a, b) => a - b);
    const { main } = this;
    throw new MissingRevisionError(
      `revision ${main} only puts and deletes the same keys, which cannot be kept: compact the source beyond it first`,
      { main },
    );
  }
}
