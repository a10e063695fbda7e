import { on } from "node:events";
import { extname } from "node:path";
import { Worker } from "node:worker_threads";
import { TRAILER_BYTES } from "@keelson/etcd-stock";
import { SnapshotError } from "../peers/snapshots.ts";
import { BLOB_BYTES } from "./blob-writer.ts";
import type { StoreFiles } from "./encode-store-files.ts";

/** The applied state at one point in time, as a snapshot file that upstream's tools can restore. */
export interface UpstreamSnapshot extends AsyncDisposable {
  /** Size of the database; a checksum of 32 bytes follows it. */
  readonly bytes: number;
  /** Returns the file, once. The last blob is the checksum. The memory of a blob may be reused when the next one is requested. */
  blobs(): AsyncGenerator<Uint8Array>;
}

/** The data that the thread is started with. */
export interface SnapshotWork extends StoreFiles {
  /** Ring buffer of blobs. Messages that contain them would make the garbage collector visit all keys of the server. */
  readonly memory: Uint8Array<SharedArrayBuffer>;
  /** Number of blobs in `memory` that the client has not taken. */
  readonly unread: Int32Array<SharedArrayBuffer>;
}

/** Blobs in the ring buffer. */
const BLOBS = 8;
/** Maximum number of threads. Each takes about 50 MB of memory. */
const THREADS_MAX = 4;
let threads = 0;

type Messages = AsyncIterator<unknown[], undefined>;

/** Starts the thread's program. `scripts/bundle.ts` replaces this URL by the program itself. */
function startThread(workerData: SnapshotWork): Worker {
  const program = new URL(`./store-snapshot-worker${extname(import.meta.filename)}`, import.meta.url);
  return new Worker(program, { workerData });
}

/**
 * Encodes a generation of the applied state in another thread, which reads the files of its store. Requests are served meanwhile, and the process uses
 * less than half of the processor time of a scan.
 *
 * @param start replaces the thread in tests
 * @throws SnapshotError when the thread exits early; {@link UpstreamSnapshot.blobs} throws it, too
 */
export async function openStoreSnapshot(files: StoreFiles, start = startThread): Promise<UpstreamSnapshot> {
  if (threads >= THREADS_MAX) throw new SnapshotError("too many snapshots are being sent", { threads });
  const unread = new Int32Array(new SharedArrayBuffer(4));
  const memory = new Uint8Array(new SharedArrayBuffer(BLOBS * BLOB_BYTES));
  const worker = start({ ...files, memory, unread });
  threads++;
  worker.once("exit", () => threads--);
  const messages: Messages = on(worker, "message", { close: ["exit"] });
  try {
    const bytes = await nextNumber(messages);
    return {
      bytes,
      blobs: () => blobsOf(messages, memory, unread, bytes),
      [Symbol.asyncDispose]: async () => {
        await worker.terminate();
      },
    };
  } catch (error) {
    await worker.terminate();
    throw error;
  }
}

async function* blobsOf(
  messages: Messages,
  memory: Uint8Array,
  unread: Int32Array,
  bytes: number,
): AsyncGenerator<Uint8Array> {
  let left = bytes + TRAILER_BYTES;
  for (let at = 0; left > 0; at = (at + BLOB_BYTES) % memory.length) {
    const length = await nextNumber(messages);
    left -= length;
    yield memory.subarray(at, at + length);
    Atomics.sub(unread, 0, 1);
    Atomics.notify(unread, 0);
  }
}

/** Returns the next number that the thread posts. @throws SnapshotError when it ends instead */
async function nextNumber(messages: Messages): Promise<number> {
  const next = await messages.next().catch((cause: unknown) => {
    throw new SnapshotError("the thread that encodes the snapshot failed", {}, { cause });
  });
  if (next.done === true) throw new SnapshotError("the thread that encodes the snapshot ended early");
  return next.value[0] as number;
}
