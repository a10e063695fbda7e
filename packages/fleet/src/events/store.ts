import { parseJsonObject, type Revision } from "@keelson/types";
import type { ClusterEvent } from "../core/events.ts";
import type { Registry } from "../registry/registry.ts";

/** The value of `events/<serial>` below the data prefix. */
export interface EventBatch {
  /** Rises by one with each batch. */
  readonly serial: number;
  /** Of the view in which the last event was found. */
  readonly revision: Revision;
  readonly events: readonly ClusterEvent[];
}

export const batchKey = ({ keys }: Registry, serial: number): string =>
  keys.data(`events/${String(serial).padStart(12, "0")}`);

/** Reads the stored events, the oldest first. With `after`, only the later batches. */
export async function readBatches(registry: Registry, after = 0): Promise<EventBatch[]> {
  const { store, keys } = registry;
  if (after > 0) {
    // Clients ask each second, and mostly nothing is new.
    const { entries } = await store.read([after, after + 1].map((serial) => ({ key: batchKey(registry, serial) })));
    if (entries.length === 1 && entries[0]?.key === batchKey(registry, after)) return [];
  }
  const { entries } = await store.read([{ prefix: keys.data("events/") }]);
  return entries.flatMap(({ key, value }) => {
    const [serial, { revision, events } = {}] = [Number(key.split("/").at(-1)), parseJsonObject(value)];
    return serial > after
      ? { serial, revision: Number(revision), events: Array.isArray(events) ? (events as ClusterEvent[]) : [] }
      : [];
  });
}
