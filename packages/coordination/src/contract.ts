import { eventually } from "@keelson/testkit";
import { describe, expect, it } from "vitest";
import { LeaseGoneError, StoreCompactedError } from "./errors.ts";
import type { Condition, CoordinationStore, StoreEvent, WatchBatch, Write } from "./port.ts";

/** A store under test, with its own keys. */
export interface StoreUnderTest extends AsyncDisposable {
  /** Returns another client of the store, closed with it. */
  client(): CoordinationStore;
  /** Compacts the whole history. */
  compact(): Promise<void>;
}

const never = new AbortController().signal;
const put = (key: string, value: string, lease?: bigint): Write => ({ type: "put", key, value, lease });

async function values(store: CoordinationStore, prefix = "t/"): Promise<string[]> {
  return (await store.read([{ prefix }])).entries.map(({ key, value }) => `${key}=${value}`);
}

function show(event: StoreEvent): string {
  return event.type === "put" ? `${event.entry.key}=${event.entry.value}` : `-${event.key}`;
}

/**
 * Tests what every {@link CoordinationStore} must do. `ttlS` is the time to live of the leases whose end the tests await. It must be longer than
 * the test's process may stand still, or they end too early.
 */
export function describeCoordinationStore(name: string, ttlS: number, open: () => Promise<StoreUnderTest>): void {
  describe(`${name} as a CoordinationStore`, () => {
    describeTransactions(open);
    describeWatches(open);
    describeLeases(ttlS, open);
    describeElections(open);
  });
}

function describeTransactions(open: () => Promise<StoreUnderTest>): void {
  it("reads several ranges at one revision, each key once and sorted", async () => {
    await using under = await open();
    const store = under.client();
    const { revision } = await store.commit([], [put("t/b", "2"), put("t/a", "1"), put("other", "x")]);
    const snapshot = await store.read([{ key: "other" }, { prefix: "t/" }, { key: "t/a" }, { key: "none" }]);
    const entry = (key: string, value: string) => ({
      key,
      value,
      createRevision: revision,
      modRevision: revision,
      lease: 0n,
    });
    expect(snapshot).toEqual({ revision, entries: [entry("other", "x"), entry("t/a", "1"), entry("t/b", "2")] });
    expect(await store.read([{ prefix: "t/" }])).toEqual({ revision, entries: [entry("t/a", "1"), entry("t/b", "2")] });
    expect(await store.read([{ key: "t/a" }])).toEqual({ revision, entries: [entry("t/a", "1")] });
    expect(await store.read([{ prefix: "none/" }])).toEqual({ revision, entries: [] });
    expect(await store.read([])).toEqual({ revision, entries: [] });
  });

  it("applies all writes or none, depending on create revision, mod revision and lease", async () => {
    await using under = await open();
    const store = under.client();
    const { id } = await store.grant(60);
    const first = await store.commit([{ key: "t/a", createRevision: 0 }], [put("t/a", "1", id)]);
    expect(first.isCommitted).toBe(true);
    const isRefused = async (...conditions: Condition[]) =>
      !(await store.commit(conditions, [put("t/b", "no"), put("t/a", "no")])).isCommitted;
    expect(await isRefused({ key: "t/a", createRevision: 0 })).toBe(true);
    expect(await isRefused({ key: "t/a", modRevision: first.revision - 1 })).toBe(true);
    expect(await isRefused({ key: "t/a", lease: id + 1n })).toBe(true);
    expect(await isRefused({ key: "t/a", lease: id }, { key: "t/b", modRevision: 1 })).toBe(true);
    expect(await isRefused({ prefix: "t/", noneAfter: first.revision - 1 })).toBe(true);
    expect(await values(store)).toEqual(["t/a=1"]);
    const last = await store.commit(
      [
        { key: "t/a", lease: id },
        { key: "t/a", modRevision: first.revision },
        { key: "t/a", createRevision: first.revision },
        { key: "t/b", lease: 0n },
        { prefix: "t/", noneAfter: first.revision },
        { prefix: "none/", noneAfter: 1 },
      ],
      [{ type: "delete", key: "t/a" }, put("t/b", "2")],
    );
    expect(last.isCommitted).toBe(true);
    expect(await values(store)).toEqual(["t/b=2"]);
    await store.revoke(id);
  });

  it("deletes the keys below a prefix and no others", async () => {
    await using under = await open();
    const store = under.client();
    await store.commit([], [put("t/a/1", ""), put("t/a/2", ""), put("t/ab", ""), put("t/b", "")]);
    await store.commit([], [{ type: "deletePrefix", prefix: "t/a/" }]);
    expect(await values(store)).toEqual(["t/ab=", "t/b="]);
  });
}

function describeWatches(open: () => Promise<StoreUnderTest>): void {
  it("a watch yields every change once and in order, and never splits a revision", async () => {
    await using under = await open();
    const [store, writer] = [under.client(), under.client()];
    const { revision } = await store.read([{ prefix: "t/" }]);
    await writer.commit([], [put("t/a", "1"), put("t/b", "1"), put("beside", "x")]);
    const stop = new AbortController();
    const seen: WatchBatch[] = [];
    const done = (async () => {
      for await (const batch of store.watch("t/", revision, stop.signal)) seen.push(batch);
    })();
    for (let i = 2; i < 50; i++) await writer.commit([], [put("t/a", String(i)), put("t/b", String(i))]);
    const last = await writer.commit([], [{ type: "delete", key: "t/a" }]);
    await eventually(() => seen.at(-1)?.revision === last.revision);
    stop.abort();
    await done;
    const events = seen.flatMap((batch) => batch.events);
    const want = Array.from({ length: 49 }, (_, i) => [`t/a=${i + 1}`, `t/b=${i + 1}`]).flat();
    expect(events.map(show)).toEqual([...want, "-t/a"]);
    const revisions = seen.flatMap((batch) => [
      ...new Set(batch.events.map((event) => (event.type === "put" ? event.entry : event).modRevision)),
    ]);
    expect(new Set(revisions).size).toBe(revisions.length);
    expect(events.at(-1)).toEqual({ type: "delete", key: "t/a", modRevision: last.revision });
  });

  it("a watch from a compacted revision fails, and a wait for a change resolves", async () => {
    await using under = await open();
    const store = under.client();
    const { revision } = await store.read([]);
    for (let i = 0; i < 3; i++) await store.commit([], [put("t/a", String(i))]);
    await under.compact();
    const watch = async () => {
      for await (const _ of store.watch("t/", revision, never)) break;
    };
    await expect(watch()).rejects.toThrow(StoreCompactedError);
    await store.changed("t/", revision, never);
  });

  it("a wait for a change resolves at once for a past one, and otherwise at the next one below the prefix", async () => {
    await using under = await open();
    const store = under.client();
    const { revision } = await store.commit([], [put("t/a", "1")]);
    await store.changed("t/", revision - 1, never);
    let isResolved = false;
    const waiting = store.changed("t/", revision, never).then(() => (isResolved = true));
    await store.commit([], [put("beside", "1")]);
    await store.read([{ key: "beside" }]);
    expect(isResolved).toBe(false);
    await store.commit([], [{ type: "delete", key: "t/a" }]);
    await waiting;
    const stop = new AbortController();
    const aborted = store.changed("t/", (await store.read([])).revision, stop.signal);
    stop.abort();
    await aborted;
  });
}

function describeLeases(ttlS: number, open: () => Promise<StoreUnderTest>): void {
  it("a key that is put again keeps its create revision and belongs to the lease of the last put", async () => {
    await using under = await open();
    const store = under.client();
    const [one, two] = [await store.grant(60), await store.grant(60)];
    const { revision } = await store.commit([], [put("t/a", "1", one.id)]);
    await store.commit([], [put("t/a", "2", two.id)]);
    await store.revoke(one.id);
    const entry = (await store.read([{ key: "t/a" }])).entries[0];
    expect(entry).toMatchObject({ value: "2", createRevision: revision, lease: two.id });
    await store.revoke(two.id);
    expect(await values(store)).toEqual([]);
  });

  it("a granted lease expires when the caller stops renewing it, and its keys with it", async () => {
    await using under = await open();
    const store = under.client();
    const { id, ttlS: granted } = await store.grant(ttlS);
    expect(granted).toBeGreaterThanOrEqual(ttlS);
    const { revision } = await store.commit([], [put("t/mine", "1", id)]);
    expect(await store.keepAlive(id)).toBe(granted);
    await store.changed("t/", revision, never);
    expect(await values(store)).toEqual([]);
    expect(await store.keepAlive(id)).toBe(0);
    await store.revoke(id);
    await expect(store.commit([], [put("t/b", "1"), put("t/c", "1", id)])).rejects.toThrow(LeaseGoneError);
    expect(await values(store)).toEqual([]);
  });

  it("a session keeps its keys beyond the time to live, until it is closed", async () => {
    await using under = await open();
    const store = under.client();
    const session = await store.openSession(ttlS * 1_000);
    // A lease that nobody renews is the clock: it ends after the session would have ended without renewals.
    const { id } = await store.grant(ttlS + 1);
    await store.commit([], [put("t/mine", "1", session.lease), put("t/stays", "1")]);
    const { revision } = await store.commit([], [put("clock", "", id)]);
    await store.changed("clock", revision, never);
    expect(session.lost.aborted).toBe(false);
    expect(await values(store)).toEqual(["t/mine=1", "t/stays=1"]);
    await session.close({ revoke: true });
    expect(session.lost.aborted).toBe(true);
    expect(await values(store)).toEqual(["t/stays=1"]);
  });
}

function describeElections(open: () => Promise<StoreUnderTest>): void {
  it("elects one leader at a time, and refuses the writes of a former one", async () => {
    await using under = await open();
    const [one, two] = [under.client(), under.client()];
    const [mine, yours] = [await one.openSession(60_000), await two.openSession(60_000)];
    const first = await one.campaign(mine, "t/election", "one", never);
    expect(await values(one, "t/election/")).toEqual([`t/election/${mine.lease.toString(16)}=one`]);
    let second: { key: string; createRevision: number } | undefined;
    const waiting = two.campaign(yours, "t/election", "two", never).then((won) => (second = won));
    expect((await one.commit([first], [put("t/x", "one")])).isCommitted).toBe(true);
    expect(second).toBeUndefined();
    await mine.close({ revoke: true });
    await waiting;
    expect(second?.createRevision).toBeGreaterThan(first.createRevision);
    expect((await one.commit([first], [put("t/x", "late")])).isCommitted).toBe(false);
    expect(await values(two, "t/x")).toEqual(["t/x=one"]);
    await yours.close({ revoke: true });
  });

  it("stops waiting for an election when the signal aborts", async () => {
    await using under = await open();
    const store = under.client();
    const [mine, yours] = [await store.openSession(60_000), await store.openSession(60_000)];
    await store.campaign(mine, "t/election", "one", never);
    const stop = new AbortController();
    const waiting = store.campaign(yours, "t/election", "two", stop.signal);
    stop.abort(new Error("enough"));
    await expect(waiting).rejects.toThrow("enough");
    for (const session of [mine, yours]) await session.close({ revoke: true });
  });
}
