import { type Entry, type KeyRange, StoreUnavailableError } from "@keelson/coordination";
import type { FleetStore } from "../store.ts";
import type { LastStateFiles } from "./files.ts";

const toEntry = (key: string, value: string): Entry => ({ key, value, createRevision: 1, modRevision: 1, lease: 0n });

const createRefusal = () =>
  new StoreUnavailableError("etcd cannot be reached, and the machine runs its last known state");

/** Returns a store that can only read the saved keys. */
export function openSavedStore(values: ReadonlyMap<string, string>, files: LastStateFiles): FleetStore {
  async function readRange(range: KeyRange): Promise<Entry[]> {
    if ("prefix" in range)
      return [...values].flatMap(([key, value]) => (key.startsWith(range.prefix) ? toEntry(key, value) : []));
    const value = values.get(range.key) ?? (await files.readBlob(range.key));
    if (value === undefined) throw createRefusal();
    return [toEntry(range.key, value)];
  }
  const refuse = () => Promise.reject(createRefusal());
  return {
    read: async (ranges) => ({ revision: 1, entries: (await Promise.all(ranges.map(readRange))).flat() }),
    watch: () => ({ [Symbol.asyncIterator]: () => ({ next: refuse }) }),
    commit: refuse,
    openSession: refuse,
    campaign: refuse,
  };
}
