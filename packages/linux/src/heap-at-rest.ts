import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

const LOOK_MS = 5_000;
/** A process is idle when it uses less processor time than this between two measurements. */
const CPU_MS_AT_REST = 500;
/** The default for the minimum growth of the heap. */
const GROWTH_BYTES = 32 * 1024 * 1024;
/** The longest delay that V8's flags accept, 24 days. */
const NEVER_MS = 2 ** 31 - 1;

/** Decides when the heap of an idle process is worth collecting, from one measurement every five seconds. */
export class RestDetector {
  readonly #growthBytes: number;
  #cpuMs = 0;
  #leastBytes: number;

  /**
   * @param heapBytes memory that V8 has for its heap before the work begins
   * @param growthBytes minimum growth of the heap for a collection, in addition to a quarter of its previous size
   */
  constructor(heapBytes: number, growthBytes = GROWTH_BYTES) {
    this.#growthBytes = growthBytes;
    this.#leastBytes = heapBytes;
  }

  /** Returns whether the heap should be collected now. @param cpuMs processor time so far */
  look(cpuMs: number, heapBytes: number): boolean {
    const isIdle = cpuMs - this.#cpuMs < CPU_MS_AT_REST;
    this.#cpuMs = cpuMs;
    this.#leastBytes = Math.min(this.#leastBytes, heapBytes);
    if (!isIdle || heapBytes < 1.25 * this.#leastBytes + this.#growthBytes) return false;
    this.#leastBytes = heapBytes;
    return true;
  }
}

/**
 * Returns the unused memory of the heap soon after a load has ended, and leaves a heap alone that has not grown.
 *
 * This replaces V8's memory reducer, which does the opposite. It needs minutes to notice the end of a load, and it compacts the heap of an idle server to
 * free a megabyte. On a slow machine, that stops the server for seconds.
 *
 * @param growthBytes see {@link RestDetector}
 */
export function shrinkHeapAtRest(growthBytes?: number): void {
  // At rest no request exists, so V8 would drop the shapes of its objects, and with them the optimized code that the next burst needs.
  setFlagsFromString("--retain-maps-for-n-gc=100");
  // A running process can only postpone the reducer. `--no-memory-reducer` is read at the start, and a count of 0 aborts V8 during a collection.
  setFlagsFromString(`--memory-reducer-delay-ms=${NEVER_MS}`);
  setFlagsFromString(`--gc-memory-reducer-start-delay-ms=${NEVER_MS}`);
  const heapBytes = () => getHeapStatistics().total_heap_size;
  const detector = new RestDetector(heapBytes(), growthBytes);
  setInterval(() => {
    const { user, system } = process.cpuUsage();
    if (detector.look((user + system) / 1_000, heapBytes())) startCompaction();
  }, LOOK_MS).unref();
}

/**
 * Keeps V8 from collecting type feedback and compiling machine code for a function before its hundredth call, instead
 * of its eighth. Code that only runs while a daemon starts then leaves nothing behind, and code under load gets there
 * within moments. Call it before loading that code.
 */
export function compileOnlyHotCode(): void {
  setFlagsFromString("--invocation-count-for-feedback-allocation=100");
}

let collect: ((options: { type: "minor" }) => void) | undefined;

/**
 * Starts an incremental collection that returns memory to the system. A full `gc()` would stop the process until the whole heap is marked. V8 has no call
 * for this, but with these two flags it starts such a collection after a collection of the young objects.
 */
function startCompaction(): void {
  setFlagsFromString("--expose-gc");
  collect ??= runInNewContext("gc") as typeof collect;
  const flags = ["memory-saver-mode", "stress-incremental-marking"];
  for (const flag of flags) setFlagsFromString(`--${flag}`);
  collect?.({ type: "minor" });
  for (const flag of flags) setFlagsFromString(`--no-${flag}`);
}
