import { on } from "node:events";
import { extname } from "node:path";
import { Worker } from "node:worker_threads";
import type { ImportPart } from "@keelson/mvcc";
import type { StoreBuilder } from "@keelson/storage/builder";

/** The data that the thread is started with. */
export interface LaterPartWork {
  /** Directory of the new store. */
  readonly path: string;
  readonly generation: number;
  /** The upstream database, and its size in bytes. */
  readonly source: string;
  readonly size: number;
  readonly compactRevision: number;
  /** Last revision that is not imported. */
  readonly after: number;
}

/** The changes and tables of the thread. */
export interface LaterPartResult {
  readonly changes: ImportPart;
  readonly tables: Awaited<ReturnType<StoreBuilder["finishPart"]>>;
}

/** An import of the later revisions in another thread. Disposal ends it. */
export interface LaterPart extends AsyncDisposable {
  readonly after: number;
  /** Resolves when the tables are durable. Resolves with undefined if the source cannot be imported in parts. */
  finish(): Promise<LaterPartResult | undefined>;
}

/** Starts the thread. `scripts/bundle.ts` replaces the URL by the program itself. */
export function startLaterPart(workerData: LaterPartWork): LaterPart {
  const program = new URL(`./later-part-worker${extname(import.meta.filename)}`, import.meta.url);
  const worker = new Worker(program, { workerData });
  const messages = on(worker, "message", { close: ["exit"] });
  const first = messages.next() as Promise<IteratorResult<[LaterPartResult], undefined>>;
  // An error of the thread is found again, and reported, when the source is imported in one part.
  const result = first.then(
    ({ value }) => value?.[0],
    () => undefined,
  );
  return {
    after: workerData.after,
    finish: () => result,
    [Symbol.asyncDispose]: async () => {
      await worker.terminate();
    },
  };
}
