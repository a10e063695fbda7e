import { closeSync, rmSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { accept, listen, openSlave, receiveDescriptor } from "./calls.ts";

/** The file descriptors of a pseudo-terminal. While the slave is open, the master does not report an end. */
export interface Pty {
  readonly master: number;
  readonly slave: number;
}

const PAUSE_MS_MAX = 50;

/** The socket of `crun --console-socket`, over which crun sends the terminal of one program. */
export class ConsoleSocket implements Disposable {
  readonly #path: string;
  #listener: number | undefined;
  #connection: number | undefined;

  /** Listens at a path, and replaces the file there. @throws UnsupportedError without node:ffi */
  constructor(path: string) {
    rmSync(path, { force: true });
    this.#path = path;
    this.#listener = listen(path);
  }

  /** Waits for the terminal, which the caller must close. Returns undefined if it has not arrived when `limit` settles. */
  async receive(limit: Promise<unknown>): Promise<Pty | undefined> {
    let isLate = false;
    const late = Promise.allSettled([limit]).then(() => (isLate = true));
    // Node cannot wait for a socket without reading it, and would drop the descriptor.
    for (let pauseMs = 2; ; pauseMs = Math.min(1.1 * pauseMs, PAUSE_MS_MAX)) {
      const pty = this.#take();
      if (pty !== undefined || isLate || this.#listener === undefined) return pty;
      await Promise.race([late, delay(pauseMs)]);
    }
  }

  #take(): Pty | undefined {
    if (this.#listener !== undefined) this.#connection ??= accept(this.#listener);
    const master = this.#connection === undefined ? undefined : receiveDescriptor(this.#connection);
    if (master === undefined) return undefined;
    try {
      return { master, slave: openSlave(master) };
    } catch (error) {
      closeSync(master);
      throw error;
    }
  }

  [Symbol.dispose](): void {
    for (const fd of [this.#listener, this.#connection]) if (fd !== undefined) closeSync(fd);
    this.#listener = undefined;
    this.#connection = undefined;
    rmSync(this.#path, { force: true });
  }
}
