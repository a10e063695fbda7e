import { parentPort, workerData } from "node:worker_threads";
import { BboltReader, FileSource } from "@keelson/bbolt";
import { encodeUpstreamKey, MvccImport } from "@keelson/mvcc";
import { StoreBuilder } from "@keelson/storage/builder";
import { generationPrefix, KIND } from "../core/keys.ts";
import { GenerationTarget } from "./generation-target.ts";
import type { LaterPartResult, LaterPartWork } from "./later-part.ts";
import { readChanges } from "./read-changes.ts";

// The program of the thread that `later-part.ts` starts. It posts a `LaterPartResult`, or nothing if the source cannot be imported in parts.
const { path, generation, source, size, compactRevision, after } = workerData as LaterPartWork;
using file = new FileSource(source, size);
await using store = StoreBuilder.createPart(path);
const target = new GenerationTarget(store, generationPrefix(generation));
const task = new MvccImport({ target, prefix: KIND.mvcc, compactRevision, after, nameBytes: size / 8 });
const range = { gte: encodeUpstreamKey(after + 1, 0) };
await readChanges(new BboltReader(file).bucket("key")?.leaves(range) ?? [], { task, store }, range);
const changes = task.finishPart();
if (changes !== undefined) {
  const result: LaterPartResult = { changes, tables: await store.finishPart() };
  parentPort?.postMessage(result);
}
