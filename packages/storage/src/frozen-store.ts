import { closeSync, fstatSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { BlockMemory } from "./block-memory.ts";
import { checkLog } from "./check-log.ts";
import { CHECKSUM_BYTES, isIntact } from "./checksum.ts";
import type { Cursor } from "./cursor.ts";
import { StoreCorruptError, StoreOpenError } from "./errors.ts";
import { logNumbers, logPath } from "./level-log.ts";
import { LogCursor, readLogs } from "./log-cursor.ts";
import { type LateCursor, MergedCursor } from "./merged-cursor.ts";
import { type Manifest, readManifest } from "./read-manifest.ts";
import { TableCursor } from "./table-cursor.ts";
import { TableFile } from "./table-file.ts";

export { CHECKSUM_BYTES };

/**
 * LevelDB removes a file only after a compaction of several megabytes, so the second attempt nearly always finds all
 * files.
 */
const TRIES_MAX = 100;
/** The smallest default of a system without /proc (macOS). */
const OPEN_FILES = "256";

interface Source {
  readonly smallest: Uint8Array;
  /** Returns a cursor at the first entry. */
  readonly open: (isVerified: boolean) => Cursor;
}

/**
 * A read-only view of a range of a LevelDB store at one moment, read from its files while another thread has the store open and writes to it. It
 * includes all writes that completed before {@link open}, and each batch as a whole or not at all. The tables stay open, so LevelDB may remove them.
 */
export class FrozenStore implements Disposable {
  readonly #gte: Uint8Array;
  readonly #lt: Uint8Array;
  readonly #tables: number[] = [];
  readonly #sources: Source[] = [];
  readonly #memory = new BlockMemory();

  private constructor(gte: Uint8Array, lt: Uint8Array) {
    this.#gte = gte;
    this.#lt = lt;
  }

  /**
   * Opens the range `[gte, lt)` of the store in `path`, for which `KvStore.files` returned that path.
   *
   * @throws StoreCorruptError @throws StoreOpenError when the tables need more than a quarter of the file descriptors of this process
   */
  static open(path: string, gte: Uint8Array, lt: Uint8Array): FrozenStore {
    for (let tries = 1; ; tries++) {
      const store = new FrozenStore(gte, lt);
      try {
        store.#openFiles(path);
        return store;
      } catch (error) {
        store[Symbol.dispose]();
        // LevelDB has removed a file since the manifest was read.
        const isGone = error instanceof Error && "code" in error && error.code === "ENOENT";
        if (!isGone || tries === TRIES_MAX) throw error;
      }
    }
  }

  /**
   * Returns the entries in the order of their keys.
   *
   * @param isVerified whether the checksums of LevelDB's blocks are compared: those of values alone do not reveal a lost entry
   */
  entries(isVerified = true): FrozenEntries {
    const sources = this.#sources.map(({ smallest, open }): LateCursor => ({ smallest, open: () => open(isVerified) }));
    return new FrozenEntries(new MergedCursor(sources, this.#lt));
  }

  [Symbol.dispose](): void {
    for (const fd of this.#tables.splice(0)) closeSync(fd);
  }

  #openFiles(path: string): void {
    const { tables, logNumber } = loadManifest(path);
    const tablesMax = openFilesMax() / 4;
    for (const [number, bytes] of tables) {
      this.#openTable(join(path, `${String(number).padStart(6, "0")}.ldb`), bytes);
      if (this.#tables.length > tablesMax)
        throw new StoreOpenError(path, "io", `its tables need more than ${tablesMax} file descriptors`);
    }
    // LevelDB removes logs from the oldest on, each after its entries are in a table that a later manifest lists. So the first one must be there.
    const numbers = new Set([logNumber, ...logNumbers(path).filter((number) => number > logNumber)]);
    const logs = Array.from(numbers, (number) => readFileSync(logPath(path, number)));
    const entries = readLogs(logs, this.#gte, this.#lt);
    const [first] = entries;
    if (first !== undefined) this.#sources.push({ smallest: first.key, open: () => new LogCursor(entries) });
  }

  #openTable(path: string, bytes: number): void {
    const fd = openSync(path, "r");
    this.#tables.push(fd);
    if (fstatSync(fd).size !== bytes) throw new StoreCorruptError(`${path} does not have ${bytes} bytes`);
    const open = (isVerified: boolean) =>
      new TableCursor(new TableFile(fd, bytes, isVerified, this.#memory), this.#gte);
    const first = open(true);
    const smallest = first.key.slice(0, first.keyBytes);
    first.close();
    if (!first.isEmpty && Buffer.compare(smallest, this.#lt) < 0) this.#sources.push({ smallest, open });
    else {
      this.#tables.pop();
      closeSync(fd);
    }
  }
}

/** Returns the maximum number of files that this process may have open. */
function openFilesMax(): number {
  let limits = "";
  try {
    limits = readFileSync("/proc/self/limits", "utf8");
  } catch {
    // Only Linux has it.
  }
  const [, max = OPEN_FILES] = /^Max open files +(\S+)/m.exec(limits) ?? [];
  return max === "unlimited" ? Number.POSITIVE_INFINITY : Number(max);
}

function loadManifest(path: string): Manifest {
  const bytes = readFileSync(join(path, readFileSync(join(path, "CURRENT"), "utf8").trim()));
  const manifest = checkLog(bytes).state === "damaged" ? undefined : readManifest(bytes);
  if (manifest === undefined) throw new StoreCorruptError(`the manifest of ${path} is damaged`);
  return manifest;
}

/** Iterates over the entries of a {@link FrozenStore}. It starts before the first one. */
export class FrozenEntries {
  /** The key is `key[0, keyBytes)`. It and the value may change with the next entry. */
  key: Uint8Array = new Uint8Array(0);
  keyBytes = 0;
  readonly #cursor: MergedCursor;

  constructor(cursor: MergedCursor) {
    this.#cursor = cursor;
  }

  /** Moves to the next entry and reports whether there is one. */
  next(): boolean {
    const current = this.#cursor.next();
    if (current === undefined) return false;
    this.key = current.key;
    this.keyBytes = current.keyBytes;
    return true;
  }

  /** Returns the source of the current value, which is `bytes[valueAt + CHECKSUM_BYTES, valueEnd)`. */
  get source(): Cursor {
    return this.#cursor.current as Cursor;
  }

  /** Compares the checksum of the value. @throws StoreCorruptError */
  verify(): void {
    const { key, keyBytes, bytes, valueAt, valueEnd } = this.source;
    if (isIntact(key, keyBytes, bytes, valueAt, valueEnd)) return;
    const details = { key: Buffer.from(key.subarray(0, keyBytes)).toString("hex") };
    throw new StoreCorruptError("a stored value does not match its checksum", details);
  }

  /** Returns the value. @param isVerified whether its checksum is compared @throws StoreCorruptError */
  value(isVerified = true): Uint8Array {
    if (isVerified) this.verify();
    const { bytes, valueAt, valueEnd } = this.source;
    return bytes.subarray(valueAt + CHECKSUM_BYTES, valueEnd);
  }
}
