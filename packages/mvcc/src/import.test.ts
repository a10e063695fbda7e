import { type Prng, withSeeds } from "@keelson/testkit";
import { describe, expect, it } from "vitest";
import {
  CorruptValueError,
  decodeUpstreamRecord,
  encodeUpstreamKey,
  encodeUpstreamValue,
  type ImportTarget,
  MemoryBackend,
  MissingRevisionError,
  MvccImport,
  MvccRestore,
  MvccStore,
  toUpstreamPart,
  type UpstreamRecord,
} from "./index.ts";

const PREFIX = 7;
const b = (s: string) => new TextEncoder().encode(s);
const ALL = { key: b("\0"), end: b("\0") };

/** Returns the store's records in upstream's encoding. */
function upstreamRecords(backend: MemoryBackend): UpstreamRecord[] {
  return backend.entries().flatMap(([key, value]) => {
    const part = toUpstreamPart(key, value);
    if (part.type !== "record") return [];
    const { main, sub, tombstone, kv } = part.record;
    return [decodeUpstreamRecord(encodeUpstreamKey(main, sub, tombstone), encodeUpstreamValue(kv, tombstone))];
  });
}

/** Writes imported records into a backend. */
function targetOf(backend: MemoryBackend): ImportTarget {
  let bytes = new Uint8Array(0);
  return {
    get bytes() {
      return bytes;
    },
    begin: (key, valueBytes) => {
      bytes = new Uint8Array(valueBytes);
      backend.put(Uint8Array.from(key), bytes);
      return 0;
    },
    end: () => undefined,
  };
}

/** Adds the records from pages that are overwritten, like those of a file reader. */
function feed(task: MvccImport, records: readonly UpstreamRecord[]): void {
  for (let from = 0; from < records.length; from += 7) {
    const parts = records.slice(from, from + 7).map(({ main, sub, tombstone, kv }) => {
      return [encodeUpstreamKey(main, sub, tombstone), encodeUpstreamValue(kv, tombstone)] as const;
    });
    const page = new Uint8Array(Buffer.concat(parts.flat()));
    let at = 0;
    for (const [key, value] of parts) {
      task.add(page, at, at + key.length, at + key.length + value.length);
      at += key.length + value.length;
    }
    task.endPage(page);
    page.fill(0xff);
  }
}

/** Imports the records, and again if changes are hidden. */
function importOf(records: readonly UpstreamRecord[], compactRevision: number, hidden?: Uint8Array): MemoryBackend {
  const backend = new MemoryBackend();
  const task = new MvccImport({ target: targetOf(backend), prefix: PREFIX, compactRevision, hidden });
  feed(task, records);
  const result = task.finish();
  if (result.hidden !== undefined && hidden === undefined) return importOf(records, compactRevision, result.hidden);
  for (const [key, value] of result.meta) backend.put(key, value);
  return backend;
}

/** Imports the records up to a revision separately from the later ones. Returns undefined if they cannot be imported in parts. */
function importInParts(
  records: readonly UpstreamRecord[],
  compactRevision: number,
  after: number,
): MemoryBackend | undefined {
  const backend = new MemoryBackend();
  const options = { target: targetOf(backend), prefix: PREFIX, compactRevision };
  const later = new MvccImport({ ...options, after });
  const laterRecords = records.filter(({ main }) => main > after);
  feed(later, laterRecords);
  const part = later.finishPart();
  const task = new MvccImport(options);
  const earlierRecords = records.filter(({ main }) => main <= after);
  feed(task, earlierRecords);
  if (part === undefined || !task.join(structuredClone(part))) return undefined;
  const result = task.finish();
  if (result.hidden !== undefined) return undefined;
  for (const [key, value] of result.meta) backend.put(key, value);
  return backend;
}

function restoreOf(backend: MemoryBackend): MvccStore {
  const restoring = new MvccRestore({ backend, prefix: PREFIX });
  restoring.feed(backend.entries());
  return restoring.finish().store;
}

function change(store: MvccStore, rng: Prng): void {
  const key = () => b(`k${rng.below(12)}`);
  const put = () => ({ key: key(), value: b("x".repeat(rng.below(4))), lease: BigInt(rng.below(3)) });
  const what = rng.below(10);
  if (what < 5) store.put(put());
  else if (what < 7) store.deleteRange({ key: key(), end: b("k5") });
  else if (what < 9) {
    const puts = new Map([put(), put(), put()].map((p) => [String(p.key), p]));
    store.txn({ compare: [], success: [...puts.values()].map((p) => ({ type: "put", put: p })), failure: [] });
  } else if (store.revision > store.compactRevision) {
    store.compact(rng.between(Math.max(store.compactRevision + 1, 1), store.revision));
    if (rng.below(2) === 0) while (!store.scrub(3).done);
    else store.scrub(2);
  }
}

/** Returns everything that clients can read of a store. */
function viewOf(store: MvccStore): unknown {
  const from = Math.max(store.compactRevision, 1);
  const revisions = Array.from({ length: store.revision - from + 1 }, (_, i) =>
    store.range({ ...ALL, revision: from + i }),
  );
  const events = store.eventsSince(from + 1).map((e) => e.events.map((x) => [x.type, x.kv]));
  return { revisions, events, hash: store.hashKv(), state: store.stateHash() };
}

describe("MvccImport", () => {
  it("creates an equal store from any history, which behaves the same afterwards", async () => {
    await withSeeds("mvcc import", {
      seeds: 150,
      run: ({ rng }) => {
        const source = new MemoryBackend();
        const store = new MvccStore({ backend: source, prefix: PREFIX });
        for (let i = rng.below(60); i > 0; i--) change(store, rng);
        const backend = importOf(upstreamRecords(source), store.compactRevision);
        const copy = restoreOf(backend);
        expect(viewOf(copy)).toEqual(viewOf(store));
        const seed = rng.u32();
        for (const one of [store, copy]) {
          const same = rng.fork(String(seed));
          for (let i = 0; i < 20; i++) change(one, same);
        }
        expect(viewOf(copy)).toEqual(viewOf(store));
        const restored = restoreOf(backend);
        expect(viewOf(restored)).toEqual(viewOf(store));
        expect(restored.recordBytes).toBe(copy.recordBytes);
      },
    });
  });

  it("creates the same records in two parts as in one", async () => {
    let inParts = 0;
    await withSeeds("mvcc import in parts", {
      seeds: 200,
      run: ({ rng }) => {
        const source = new MemoryBackend();
        const store = new MvccStore({ backend: source, prefix: PREFIX });
        for (let i = rng.below(60); i > 0; i--) change(store, rng);
        const records = upstreamRecords(source);
        const backend = importInParts(records, store.compactRevision, rng.between(1, store.revision));
        if (backend === undefined) return;
        inParts++;
        expect(backend.entries()).toEqual(importOf(records, store.compactRevision).entries());
      },
    });
    expect(inParts).toBeGreaterThan(100);
  });

  const put = (main: number, sub: number, key: string, version = 1, createRevision = main): UpstreamRecord => {
    const kv = { key: b(key), value: b("v"), lease: 0n, modRevision: main, version, createRevision };
    return { main, sub, tombstone: false, kv };
  };
  const del = (main: number, sub: number, key: string): UpstreamRecord => ({
    ...put(main, sub, key, 0, 0),
    tombstone: true,
  });

  it("continues from a compact revision without the deletes, which older versions drop", () => {
    const backend = importOf([put(3, 0, "a"), put(5, 1, "b"), put(5, 3, "c"), put(6, 0, "a", 2, 3)], 5);
    const store = restoreOf(backend);
    expect(store.eventsSince(5).map((r) => r.events.map((e) => e.name))).toEqual([["b", "c"], ["a"]]);
    store.compact(6);
    while (!store.scrub(1).done);
    expect(
      restoreOf(backend)
        .range(ALL)
        .kvs.map((k) => k.modRevision),
    ).toEqual([6, 5, 5]);
  });

  it("keeps the revision if a compaction has deleted its records, or a restore has increased it", () => {
    const bump = put(1_000_007, 0, "", 0, 0);
    const backend = importOf([put(3, 0, "a"), bump], 1_000_007);
    const store = restoreOf(backend);
    expect([store.revision, store.keys, store.eventsSince(1_000_007)[0]?.events]).toEqual([1_000_007, 1, []]);
    store.put({ key: b("a"), value: b("2") });
    store.compact(1_000_008);
    while (!store.scrub(1).done);
    expect(restoreOf(backend).range(ALL).kvs[0]).toMatchObject({ modRevision: 1_000_008, version: 2 });
  });

  it("keeps the last of several changes of a key in one revision", () => {
    const backend = importOf([put(2, 0, "a"), put(3, 0, "b"), put(3, 1, "a", 2, 2), del(3, 2, "a"), del(3, 3, "b")], 0);
    const store = restoreOf(backend);
    expect([store.range(ALL).count, store.revision]).toEqual([0, 3]);
  });

  it.each<[string, UpstreamRecord[], new (...args: never[]) => Error, RegExp]>([
    ["a revision that is missing", [put(2, 0, "a"), put(4, 0, "b")], MissingRevisionError, /revision 3 is missing/],
    ["a delete of nothing", [del(2, 0, "a")], MissingRevisionError, /before revision 2 is missing/],
    ["a put without a version", [put(2, 0, "a", 0)], CorruptValueError, /revision 2\/0 has no version/],
    ["a revision that leaves nothing", [put(2, 0, "a"), del(2, 1, "a")], MissingRevisionError, /compact the source/],
  ])("refuses %s", (_title, records, type, message) => {
    expect(() => expect(importInParts(records, 0, 2)).toBeDefined()).toThrow();
    expect(() => importOf(records, 0)).toThrow(type);
    expect(() => importOf(records, 0)).toThrow(message);
  });
});

it("encodes records byte for byte like upstream", () => {
  const kv = {
    key: b("foo"),
    value: b("bar"),
    createRevision: 2,
    modRevision: 300,
    version: 5,
    lease: 0x694d5765fc71500bn,
  };
  const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString("hex");
  expect(hex(encodeUpstreamKey(300, 1))).toBe("000000000000012c5f0000000000000001");
  expect(hex(encodeUpstreamKey(300, 0, true))).toBe("000000000000012c5f000000000000000074");
  expect(hex(encodeUpstreamValue(kv))).toBe("0a03666f6f100218ac0220052a03626172308ba0c5e3dfecd5a669");
  expect(hex(encodeUpstreamValue(kv, true))).toBe("0a03666f6f");
  expect(decodeUpstreamRecord(encodeUpstreamKey(300, 1), encodeUpstreamValue(kv)).kv).toEqual({ ...kv });
  expect(() => decodeUpstreamRecord(encodeUpstreamKey(300, 1), encodeUpstreamValue(kv).subarray(0, 20))).toThrow(
    CorruptValueError,
  );
});
