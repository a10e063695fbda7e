import { cp, readdir, readFile, writeFile } from "node:fs/promises";
import { Worker } from "node:worker_threads";
import { importDataDir, openUpstreamSnapshot } from "@keelson/etcd";
import { UpstreamDatabase } from "@keelson/etcd-stock";
import { type KvStore, openLevelStore, type ScanOptions } from "@keelson/storage";
import { type TempDir, tempDir } from "@keelson/testkit";
import { type Logger, silentLogger } from "@keelson/types";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { openStoreSnapshot, type SnapshotWork } from "../src/upstream/store-snapshot.ts";
import { CLUSTER, writeDatabase } from "./upstream-database.ts";

const GENERATION = 1;

/** Opens the store of a member with `keys` keys. */
async function openState(path: string, keys: number): Promise<KvStore> {
  await writeDatabase(`${path}.db`, keys, 1, 0);
  using db = new UpstreamDatabase(`${path}.db`);
  await importDataDir(path, CLUSTER, { db, entries: [], bumpRevision: 0 });
  return await openLevelStore(`${path}/member/db`, { journal: true });
}

interface Saved {
  readonly file: Buffer;
  /** Number of scans of the store. */
  readonly scans: number;
}

/** Saves a snapshot. */
async function save(store: KvStore, hasFiles = true, logger = silentLogger): Promise<Saved> {
  let scans = 0;
  const counted = {
    get: (key: Uint8Array) => store.get(key),
    scan(options: ScanOptions) {
      scans++;
      return store.scan(options);
    },
    ...(hasFiles ? { files: () => store.files?.() } : {}),
  } as KvStore;
  await using snapshot = await openUpstreamSnapshot(counted, GENERATION, logger);
  const blobs = await Array.fromAsync(snapshot.blobs(), (blob) => Uint8Array.from(blob));
  expect(blobs.reduce((sum, blob) => sum + blob.length, 0)).toBe(snapshot.bytes + 32);
  return { file: Buffer.concat(blobs), scans };
}

/** Overwrites bytes of each table in a directory; negative positions count from the end. */
async function damageTables(path: string, from: number, to?: number): Promise<void> {
  for (const name of await readdir(path)) {
    if (!name.endsWith(".ldb")) continue;
    const table = await readFile(`${path}/${name}`);
    table.subarray(from, to).fill(0xee);
    await writeFile(`${path}/${name}`, table, { flag: "r+" });
  }
}

/** Returns a store whose files are a copy of its own, to be damaged: LevelDB itself would crash. */
async function withCopiedFiles(store: KvStore, copy: string): Promise<KvStore> {
  await cp((await store.files?.()) as string, copy, { recursive: true });
  return {
    get: (key: Uint8Array) => store.get(key),
    scan: (options: ScanOptions) => store.scan(options),
    files: async () => copy,
  } as KvStore;
}

it("scans a small store, which takes less time than a thread needs to start", async () => {
  await using dir = await tempDir("upstream-snapshot");
  await using store = await openState(dir.join("small"), 1_000);
  expect((await save(store)).scans).toBe(2);
});

describe("a large store", () => {
  let dir: TempDir;
  let store: KvStore;
  let scanned: Saved;

  beforeAll(async () => {
    dir = await tempDir("upstream-snapshot");
    store = await openState(dir.join("large"), 100_000);
    scanned = await save(store, false);
  });
  afterAll(async () => {
    await store.close();
    await dir[Symbol.asyncDispose]();
  });

  it("is read from its files, with the same result as by scans", async () => {
    const found = await save(store);
    expect([found.scans, scanned.scans]).toEqual([0, 2]);
    expect(found.file.equals(scanned.file)).toBe(true);
  });

  it("has no open files left when a client disconnects during the snapshot", async () => {
    const openFiles = async () => (await readdir("/proc/self/fd")).length;
    const before = await openFiles();
    {
      await using snapshot = await openUpstreamSnapshot(store, GENERATION);
      for await (const blob of snapshot.blobs()) {
        expect(blob.length).toBeGreaterThan(0);
        break;
      }
      expect(await openFiles()).toBeGreaterThan(before + 5);
    }
    await expect.poll(openFiles).toBeLessThanOrEqual(before);
  });

  it("is scanned when its files cannot be read, and the reason is logged", async () => {
    const damaged = await withCopiedFiles(store, dir.join("no-footers"));
    await damageTables(dir.join("no-footers"), -48);
    const warnings: unknown[] = [];
    const logger: Logger = { ...silentLogger, warn: (_message, fields) => void warnings.push(fields?.["error"]) };
    const found = await save(damaged, true, logger);
    expect(found.scans).toBe(2);
    expect(found.file.equals(scanned.file)).toBe(true);
    expect(warnings).toEqual([expect.objectContaining({ code: "ERR_ETCD_SNAPSHOT" })]);
  });

  it("ends the stream with an error when a table is damaged meanwhile", async () => {
    const copied = await withCopiedFiles(store, dir.join("damaged-later"));
    await using snapshot = await openUpstreamSnapshot(copied, GENERATION);
    const blobs = snapshot.blobs();
    await blobs.next();
    await damageTables(dir.join("damaged-later"), 100_000, -100_000);
    await expect(Array.fromAsync(blobs)).rejects.toThrow("the thread that encodes the snapshot failed");
  });
});

describe("a thread that ends early", () => {
  const source = { path: "/nonexistent", generation: GENERATION, appliedMin: 0 };
  const start = (program: string) => (workerData: SnapshotWork) =>
    new Worker(`const { parentPort, workerData } = require("node:worker_threads"); ${program}`, {
      eval: true,
      workerData,
    });
  // The end of a thread may overtake its messages, so it waits until the second blob is requested.
  const post =
    "parentPort.postMessage(1_000_000); parentPort.postMessage(262_144); Atomics.wait(workerData.unread, 0, 0);";

  it.each([
    ["exits", "process.exit()", /ended early/],
    ["throws", "throw new Error('test')", /failed/],
  ])("rejects when it %s before the first blob", async (_how, program, message) => {
    await expect(openStoreSnapshot(source, start(program))).rejects.toThrow(message);
  });

  it.each([
    ["exits", `${post} process.exit()`, /ended early/],
    ["throws", `${post} throw new Error('test')`, /failed/],
  ])("ends the stream with an error when it %s after the first blob", async (_how, program, message) => {
    await using snapshot = await openStoreSnapshot(source, start(program));
    const blobs = snapshot.blobs();
    expect((await blobs.next()).value).toHaveLength(262_144);
    await expect(blobs.next()).rejects.toThrow(message);
  });
});
