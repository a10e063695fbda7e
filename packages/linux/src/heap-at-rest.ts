import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

const LOOK_MS = 1_000;
/** A process is idle when it uses less processor time per second than this. */
const CPU_MS_AT_REST = 100;
const SECONDS_AT_REST = 2;
/** Minimum growth of the heap for a collection, in addition to a quarter of its previous size. */
const GROWTH_BYTES = 32 * 1024 * 1024;
/** V8's default of 8 s is meant for browsers, where an idle page is soon used again. */
const REDUCER_DELAY_MS = 2_000;

/** Decides when a process has become idle, from one measurement per second. */
export class RestDetector {
  #cpuMs = 0;
  #seconds = 0;
  #leastBytes: number;

  /** @param heapBytes memory that V8 has for its heap before the work begins */
  constructor(heapBytes: number) {
    this.#leastBytes = heapBytes;
  }

  /** Returns whether the heap should be collected now. @param cpuMs processor time so far */
  look(cpuMs: number, heapBytes: number): boolean {
    this.#seconds = cpuMs - this.#cpuMs < CPU_MS_AT_REST ? this.#seconds + 1 : 0;
    this.#cpuMs = cpuMs;
    this.#leastBytes = Math.min(this.#leastBytes, heapBytes);
    if (this.#seconds !== SECONDS_AT_REST || heapBytes < 1.25 * this.#leastBytes + GROWTH_BYTES) return false;
    this.#leastBytes = heapBytes;
    return true;
  }
}

/**
 * Has V8 return the memory of its heap that it no longer needs soon after the process has stopped working. V8 does this by itself, step by step, but
 * verifies the work by its average since the last collection, so a server whose load ends keeps three times its memory for minutes. A collection of the
 * young objects, which takes milliseconds, starts a new average.
 */
export function shrinkHeapAtRest(): void {
  // At rest no request exists, so V8 would drop the shapes of its objects, and with them the optimized code that the next burst needs.
  setFlagsFromString("--retain-maps-for-n-gc=100");
  const heapBytes = () => getHeapStatistics().total_heap_size;
  const detector = new RestDetector(heapBytes());
  let collect: ((options: { type: "minor" }) => void) | undefined;
  setInterval(() => {
    const { user, system } = process.cpuUsage();
    if (!detector.look((user + system) / 1_000, heapBytes())) return;
    if (collect === undefined) {
      setFlagsFromString("--expose-gc");
      setFlagsFromString(`--memory-reducer-delay-ms=${REDUCER_DELAY_MS}`);
      collect = runInNewContext("gc") as typeof collect;
    }
    collect?.({ type: "minor" });
  }, LOOK_MS).unref();
}
