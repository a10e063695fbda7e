import {
  closeSync,
  constants,
  fstatSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  readSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Logger } from "@keelson/types";
import { formatLog } from "../core/log-lines.ts";
import { Spool } from "./spool.ts";

const STREAMS = ["stdout", "stderr"] as const;
/** Places in the cursor, after the offsets of the two streams. */
const LOG_INODE = 2;
const LOG_SIZE = 3;

/**
 * Writes the log of a container from its spools. The file `cursor` has what was read and how long the log was then. After a kill, the lines
 * beyond that length are cut off and written again, so none is missing and none is there twice. The script `streams` reads the cursor, too, and
 * makes a container wait that is too far ahead.
 */
export class ContainerLog {
  readonly spools: Readonly<Record<(typeof STREAMS)[number], Spool>>;
  readonly #path: string;
  readonly #logger: Logger;
  readonly #cursor = new Float64Array(4);
  readonly #cursorFile: number;
  #file: number | undefined;
  #isScheduled = false;
  #isClosing = false;
  #isClosed = false;
  #isFailing = false;

  /** @param path of the log; empty for a container without one */
  constructor(directory: string, path: string, logger: Logger) {
    this.#path = path;
    this.#logger = logger;
    this.spools = { stdout: new Spool(join(directory, "stdout")), stderr: new Spool(join(directory, "stderr")) };
    this.#cursorFile = openSync(join(directory, "cursor"), constants.O_RDWR | constants.O_CREAT, 0o600);
    readSync(this.#cursorFile, this.#cursor, 0, this.#cursor.byteLength, 0);
  }

  /** Opens the log, and again after kubelet has renamed it. */
  open(): void {
    if (this.#path === "" || this.#isClosed) return;
    mkdirSync(dirname(this.#path), { recursive: true, mode: 0o755 });
    const file = openSync(this.#path, "a", 0o640);
    const { ino, size } = fstatSync(file);
    const known = this.#cursor[LOG_SIZE] ?? 0;
    const isAhead = this.#file === undefined && ino === this.#cursor[LOG_INODE] && size > known;
    if (isAhead) ftruncateSync(file, known);
    if (this.#file !== undefined) closeSync(this.#file);
    this.#file = file;
    this.#cursor.set([ino, isAhead ? known : size], LOG_INODE);
    this.#save();
  }

  /** Has new output written soon. */
  changed(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(() => {
      this.#isScheduled = false;
      if (!this.#isClosing && this.#copy()) this.changed();
    });
  }

  /** Writes the rest, with an unfinished line, and closes the files. */
  async close(): Promise<void> {
    this.#isClosing = true;
    while (this.#copy()) await nextTurn();
    this.#isClosed = true;
    for (const stream of STREAMS) this.spools[stream].close();
    if (this.#file !== undefined) closeSync(this.#file);
    closeSync(this.#cursorFile);
  }

  /** Writes one chunk of each stream, and reports whether there may be more. */
  #copy(): boolean {
    const time = new Date().toISOString().replace("Z", "000000Z");
    let hasMore = false;
    for (const [i, stream] of STREAMS.entries()) {
      const offset = this.#cursor[i] ?? 0;
      try {
        const chunk = this.spools[stream].read(offset);
        const { bytes, consumed } = formatLog(chunk.bytes, stream, time, this.#isClosing && chunk.isLast);
        hasMore ||= !chunk.isLast;
        if (consumed > 0) this.#write(bytes, i, offset + consumed);
      } catch (error) {
        if (!this.#isFailing) this.#logger.warn("failed to write the log of a container", { path: this.#path, error });
        this.#isFailing = true;
      }
      this.spools[stream].release(this.#cursor[i] ?? 0);
    }
    return hasMore;
  }

  /** Lines that cannot be written, as on a full disk, are dropped: the spool would fill it further. */
  #write(lines: Uint8Array, stream: number, offset: number): void {
    try {
      if (this.#file === undefined) this.open();
      if (this.#file !== undefined) writeFileSync(this.#file, lines);
      this.#isFailing = false;
    } finally {
      this.#cursor[stream] = offset;
      if (this.#file !== undefined) this.#cursor[LOG_SIZE] = fstatSync(this.#file).size;
      this.#save();
    }
  }

  #save(): void {
    writeSync(this.#cursorFile, this.#cursor, 0, this.#cursor.byteLength, 0);
  }
}
