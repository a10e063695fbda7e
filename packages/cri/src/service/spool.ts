import { EventEmitter, once } from "node:events";
import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { libc } from "./libc.ts";

const CHUNK_BYTES = 64 * 1024;
/** Space is freed in steps of this size. */
const FREE_BYTES = 256 * 1024;
/** A follower that is further behind misses output. */
const LAG_BYTES_MAX = 16 * 1024 * 1024;
/** FALLOC_FL_KEEP_SIZE and FALLOC_FL_PUNCH_HOLE. */
const PUNCH_HOLE = 3;

const scratch = Buffer.allocUnsafeSlow(CHUNK_BYTES);

/** A file to which one stream of a container is appended. What has been read becomes a hole, so the file takes little space. */
export class Spool {
  readonly #path: string;
  readonly #fd: number;
  readonly #events = new EventEmitter().setMaxListeners(0);
  readonly #followers = new Set<{ offset: number }>();
  #freed = 0;
  #isClosed = false;

  constructor(path: string) {
    this.#path = path;
    this.#fd = openSync(path, "r+");
  }

  /** Reads a chunk, which is valid until the next read of any spool. `isLast` tells whether it reaches the end of the file. */
  read(offset: number): { readonly bytes: Uint8Array; readonly isLast: boolean } {
    const length = readSync(this.#fd, scratch, 0, CHUNK_BYTES, offset);
    return { bytes: scratch.subarray(0, length), isLast: length < CHUNK_BYTES };
  }

  /** Frees the space before an offset, as far as followers have read it, and lets them read on. */
  release(offset: number): void {
    const end = Math.max(
      Math.min(offset, ...this.#followers.values().map((each) => each.offset)),
      offset - LAG_BYTES_MAX,
    );
    if (end - this.#freed >= FREE_BYTES) {
      const boundary = end - (end % FREE_BYTES);
      // On a file system without holes, the space is freed with the container.
      libc().fallocate(this.#fd, PUNCH_HOLE, BigInt(this.#freed), BigInt(boundary - this.#freed));
      this.#freed = boundary;
    }
    this.#events.emit("change");
  }

  /** Yields what is appended from now on, until the spool is closed. Iterate at once. */
  async *follow(signal: AbortSignal): AsyncGenerator<Uint8Array> {
    const fd = openSync(this.#path, "r");
    const follower = { offset: fstatSync(fd).size };
    this.#followers.add(follower);
    try {
      for (;;) {
        follower.offset = Math.max(follower.offset, this.#freed);
        const length = readSync(fd, scratch, 0, CHUNK_BYTES, follower.offset);
        follower.offset += length;
        if (length > 0) yield Buffer.from(scratch.subarray(0, length));
        else if (this.#isClosed) return;
        else await once(this.#events, "change", { signal });
      }
    } finally {
      this.#followers.delete(follower);
      closeSync(fd);
    }
  }

  close(): void {
    this.#isClosed = true;
    closeSync(this.#fd);
    this.#events.emit("change");
  }
}
