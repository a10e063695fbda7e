import { closeSync, readSync, writeSync } from "node:fs";
import { Duplex } from "node:stream";
import { setTimeout as delay } from "node:timers/promises";
import { ReadStream } from "node:tty";
import { setNonBlocking, setSize, type TerminalSize } from "./calls.ts";
import type { Pty } from "./console-socket.ts";

const PAUSE_MS_MAX = 100;
/** Linux holds less of a terminal's output. More comes from a process that the program has left behind. */
const LAST_BYTES_MAX = 256 * 1024;

/** A program's terminal: write keys to it, and read what it shows. Destroying the stream hangs the terminal up. */
export class TerminalStream extends Duplex {
  readonly #pty: Pty;
  /** For reading only, because its writes would block. It closes the master. */
  readonly #reader: ReadStream;
  #hasEnded = false;

  /** Takes over the file descriptors. When `ended` settles, the stream yields the rest of the output and closes. */
  constructor(pty: Pty, ended: Promise<unknown>) {
    super();
    this.#pty = pty;
    setNonBlocking(pty.master);
    this.#reader = new ReadStream(pty.master).pause();
    this.#reader.on("data", (chunk: Buffer) => this.push(chunk) || this.#reader.pause());
    this.#reader.on("error", () => this.#finish());
    this.once("end", () => this.destroy());
    void Promise.allSettled([ended]).then(() => this.#finish());
  }

  resize(size: TerminalSize): void {
    if (this.#isOpen) setSize(this.#pty.master, size);
  }

  get #isOpen(): boolean {
    return !this.#hasEnded && !this.#reader.destroyed;
  }

  override _read(): void {
    this.#reader.resume();
  }

  override _write(keys: Buffer, _encoding: string, done: () => void): void {
    void this.#type(keys).finally(done);
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#hasEnded = true;
    this.#reader.destroy();
    closeSync(this.#pty.slave);
    done(error);
  }

  async #type(keys: Buffer): Promise<void> {
    for (let at = 0, pauseMs = 1; at < keys.length && this.#isOpen; ) {
      try {
        at += writeSync(this.#pty.master, keys, at);
        pauseMs = 1;
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== "EAGAIN") return;
        await delay(pauseMs);
        pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX);
      }
    }
  }

  #finish(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    // `read` passes what the reader has buffered to the listener of `data`.
    while (this.#reader.read() !== null);
    if (!this.#reader.destroyed) this.push(readRest(this.#pty.master));
    this.#reader.destroy();
    this.push(null);
  }
}

function readRest(master: number): Buffer {
  const rest = Buffer.allocUnsafe(LAST_BYTES_MAX);
  let length = 0;
  try {
    for (let count = 1; count > 0 && length < rest.length; length += count)
      count = readSync(master, rest, length, rest.length - length, null);
  } catch {
    // EAGAIN: that was all.
  }
  return rest.subarray(0, length);
}
