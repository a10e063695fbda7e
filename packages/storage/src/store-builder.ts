import { closeSync, fsync, openSync, writeFileSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { StoreWriteError } from "./errors.ts";
import { writeReason } from "./failure-cause.ts";
import { logPath } from "./level-log.ts";
import { syncDirectory } from "./sync-directory.ts";
import { type BuiltTable, TableBuilder } from "./table-builder.ts";
import { encodeManifest, type TableFile } from "./write-manifest.ts";
import { writeMarker } from "./write-marker.ts";

const fsyncAsync = promisify(fsync);

/** Size of LevelDB's own tables, so that later compactions have the usual size. */
const TABLE_BYTES = 2 * 1024 * 1024;
const MEMORY_BYTES = TABLE_BYTES + 256 * 1024;
const MANIFEST = "MANIFEST-000002";
const LOG_NUMBER = 3;
const FIRST_TABLE = 4;
/** Number of the first table of a part, which is greater than those of all other tables. */
const FIRST_TABLE_OF_PART = 1_000_000;

/**
 * Creates a new store from entries in key order. It writes the final tables directly, without a log and without compactions. Until
 * {@link finish} has resolved, `openLevelStore` refuses the directory.
 *
 * For each entry: `begin`, write the value into `bytes`, `end`; then `flush` when `isFull`.
 */
export class StoreBuilder implements AsyncDisposable {
  readonly #path: string;
  readonly #firstTable: number;
  readonly #table: TableBuilder;
  readonly #files: TableFile[] = [];
  /** Memory for one table after the other. */
  readonly #memory = new Uint8Array(MEMORY_BYTES);
  #writing: Promise<void> = Promise.resolve();

  private constructor(path: string, firstTable: number) {
    this.#path = path;
    this.#firstTable = firstTable;
    this.#table = new TableBuilder(this.#memory);
  }

  /** @param path an empty directory, or one that does not exist */
  static async create(path: string): Promise<StoreBuilder> {
    await mkdir(path, { recursive: true });
    return new StoreBuilder(path, FIRST_TABLE);
  }

  /** Creates tables for another builder of the same directory, which includes them when it finishes. Their keys must be greater than all of its own. */
  static createPart(path: string): StoreBuilder {
    return new StoreBuilder(path, FIRST_TABLE_OF_PART);
  }

  /** The buffer for the value of the current entry. */
  get bytes(): Uint8Array {
    return this.#table.bytes;
  }

  /** Whether {@link flush} should be called. Further entries would only make the table larger. */
  get isFull(): boolean {
    return this.#table.size >= TABLE_BYTES;
  }

  /**
   * Starts an entry, whose key must be greater than all earlier ones. Returns the position in {@link bytes} at which to
   * write its value.
   */
  begin(key: Uint8Array, valueBytes: number): number {
    return this.#table.begin(key, valueBytes);
  }

  /** Ends an entry whose value was written. */
  end(): void {
    this.#table.end();
  }

  /** Adds an entry. */
  put(key: Uint8Array, value: Uint8Array): void {
    const at = this.begin(key, value.length);
    this.bytes.set(value, at);
    this.end();
  }

  /** Writes the entries so far, and resolves when the previous table is durable. @throws StoreWriteError */
  async flush(): Promise<void> {
    await this.#writing;
    const table = this.#table.take(this.#memory);
    if (table === undefined) return;
    this.#writing = this.#writeTable(table);
    // The next flush reports it.
    this.#writing.catch(() => undefined);
  }

  /** Writes the remaining entries, and returns the tables when all are durable. @throws StoreWriteError */
  async finishPart(): Promise<readonly TableFile[]> {
    await this.flush();
    await this.#writing;
    return this.#files;
  }

  /**
   * Writes the remaining entries, and turns the directory into a durable store.
   *
   * @param later result of {@link finishPart} of a part @throws StoreWriteError
   */
  async finish(later: readonly TableFile[] = []): Promise<void> {
    const files = [...(await this.finishPart()), ...later];
    const nextNumber = 1 + (files.at(-1)?.number ?? FIRST_TABLE);
    await this.#write(logPath(this.#path, LOG_NUMBER), new Uint8Array(0));
    await this.#write(join(this.#path, MANIFEST), encodeManifest(files, LOG_NUMBER, nextNumber));
    await this.#write(join(this.#path, "CURRENT"), Buffer.from(`${MANIFEST}\n`));
    await syncDirectory(this.#path);
    await writeMarker(this.#path);
  }

  /** Waits for the table that is being written. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#writing.catch(() => undefined);
  }

  async #writeTable({ bytes, smallest, largest }: BuiltTable): Promise<void> {
    const number = this.#firstTable + this.#files.length;
    this.#files.push({ number, bytes: bytes.length, smallest, largest });
    await this.#write(join(this.#path, `${String(number).padStart(6, "0")}.ldb`), bytes);
  }

  /** Writes a file before it returns, so that the bytes can be reused, and resolves when the file is durable. */
  async #write(path: string, bytes: Uint8Array): Promise<void> {
    let fd: number | undefined;
    try {
      fd = openSync(path, "w");
      writeFileSync(fd, bytes);
      await fsyncAsync(fd);
    } catch (cause) {
      throw new StoreWriteError(writeReason(cause), `cannot write ${path}`, { cause });
    } finally {
      if (fd !== undefined) closeSync(fd);
    }
  }
}
