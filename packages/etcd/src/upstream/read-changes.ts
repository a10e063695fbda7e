import type { BboltLeaf, LeafRange } from "@keelson/bbolt";
import type { MvccImport } from "@keelson/mvcc";
import type { StoreBuilder } from "@keelson/storage/builder";

/** An import and the store that it fills. */
export interface ImportTask {
  readonly task: MvccImport;
  readonly store: StoreBuilder;
}

/**
 * Imports the changes in pages of an upstream database.
 *
 * @param range the first and last page may also contain changes outside of it, which are omitted
 * @param onRead called after each table with the bytes read so far
 */
export async function readChanges(
  pages: Iterable<BboltLeaf>,
  { task, store }: ImportTask,
  { gte, lt }: LeafRange = {},
  onRead: (bytes: number) => void = () => undefined,
): Promise<void> {
  let done = 0;
  for (const page of pages) {
    const { bytes } = page;
    const end = lt === undefined ? page.count : countBelow(page, lt);
    for (let i = gte === undefined ? 0 : countBelow(page, gte); i < end; i++)
      task.add(bytes, page.keyAt(i), page.valueAt(i), page.end(i));
    task.endPage(bytes);
    done += bytes.length;
    if (!store.isFull) continue;
    onRead(done);
    await store.flush();
  }
}

/** Returns the number of entries whose keys sort before `key`. Nearly all pages are on one side of it. */
function countBelow(page: BboltLeaf, key: Uint8Array): number {
  if (Buffer.compare(page.key(0), key) >= 0) return 0;
  let { count } = page;
  while (Buffer.compare(page.key(count - 1), key) >= 0) count--;
  return count;
}
