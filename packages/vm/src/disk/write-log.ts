import { closeSync, fstatSync, openSync, readSync, writeSync } from "node:fs";

const WRITE = 1;
const FLUSH = 2;
const CUT = 3;
const HEADER_BYTES = 16;
/** Maximum size of a write; the NBD server accepts no larger ones. */
const DATA_BYTES_MAX = 32 << 20;

/** A request to a disk. `cut` discards unflushed writes; those that survived follow it, up to the next flush. */
export type DiskRequest =
  { readonly kind: "write"; readonly offset: number; readonly data: Uint8Array } | { readonly kind: "flush" | "cut" };

/** Records all writes and flushes of a disk in a file, from which any earlier state of the disk can be restored. */
export class WriteLog implements Disposable {
  readonly #fd: number;
  #count = 0;

  /** Creates an empty log. */
  constructor(path: string) {
    this.#fd = openSync(path, "w+");
  }

  /** Number of recorded requests. */
  get length(): number {
    return this.#count;
  }

  add(request: DiskRequest): void {
    const header = Buffer.alloc(HEADER_BYTES);
    header.writeUInt8({ write: WRITE, flush: FLUSH, cut: CUT }[request.kind], 0);
    if (request.kind === "write") {
      header.writeUInt32LE(request.data.length, 4);
      header.writeBigUInt64LE(BigInt(request.offset), 8);
    }
    writeAll(this.#fd, header);
    if (request.kind === "write") writeAll(this.#fd, request.data);
    this.#count++;
  }

  /** Reads the first `count` requests. @throws RangeError the file is damaged */
  *read(count: number): Generator<DiskRequest> {
    const { size } = fstatSync(this.#fd);
    let at = 0;
    for (let i = 0; i < count && at < size; i++) {
      const header = Buffer.alloc(HEADER_BYTES);
      readSync(this.#fd, header, 0, HEADER_BYTES, at);
      at += HEADER_BYTES;
      const kind = header.readUInt8(0);
      if (kind === FLUSH || kind === CUT) {
        yield { kind: kind === FLUSH ? "flush" : "cut" };
        continue;
      }
      const length = header.readUInt32LE(4);
      if (kind !== WRITE || length > DATA_BYTES_MAX) throw new RangeError("the log of writes is damaged");
      const data = Buffer.alloc(length);
      readSync(this.#fd, data, 0, length, at);
      at += length;
      yield { kind: "write", offset: Number(header.readBigUInt64LE(8)), data };
    }
  }

  [Symbol.dispose](): void {
    closeSync(this.#fd);
  }
}

function writeAll(fd: number, data: Uint8Array): void {
  let done = 0;
  while (done < data.length) done += writeSync(fd, data, done);
}
