// Lets tests adapt to a slow or busy host. vitest.config.ts measures the host once for each run, and passes the result
// to the tests in a variable. Only the patience and the load of a test may depend on it, never a setting of the
// product.
import { once } from "node:events";
import { Worker } from "node:worker_threads";

/** The variable that holds the result of {@link measureSlowness}. */
export const SLOWNESS_VARIABLE = "KEELSON_SLOWNESS";

/** Timeouts in tests are written for two cores that together do this many rounds of {@link WORKLOAD} in a second. */
const REFERENCE_ROUNDS_PER_SECOND = 24_000;
const REFERENCE_CORES = 2;
/** The measurement spans several periods of a CPU quota, which usually last 100 ms. */
const MEASUREMENT_MS = 400;
/** Limits how long a broken test waits if the host happened to stall during the measurement. */
const SLOWNESS_MAX = 20;
/** Node fires a timer at once if its delay is longer than this. */
const TIMER_MS_MAX = 2 ** 31 - 1;

/** Encodes and decodes JSON until the time is up, and reports its rounds per second. */
const WORKLOAD = `
  const { parentPort } = require("node:worker_threads");
  const rows = Array.from({ length: 200 }, (_, id) => ({ id, name: "row " + id, tags: ["a", "b"] }));
  const startedMs = performance.now();
  let rounds = 0;
  while (performance.now() - startedMs < ${MEASUREMENT_MS}) {
    JSON.parse(JSON.stringify(rows));
    rounds++;
  }
  parentPort.postMessage((1000 * rounds) / (performance.now() - startedMs));`;

async function measureOneCore(): Promise<number> {
  const [roundsPerSecond] = await once(new Worker(WORKLOAD, { eval: true, execArgv: [] }), "message");
  return Number(roundsPerSecond);
}

/**
 * Returns how many times slower this host is than two fast, idle cores, and at least 1. A slow processor, a CPU quota,
 * a missing core and other busy programs all raise the result.
 */
export async function measureSlowness(): Promise<number> {
  const cores = await Promise.all(Array.from({ length: REFERENCE_CORES }, measureOneCore));
  const roundsPerSecond = cores.reduce((sum, rounds) => sum + rounds, 0);
  const slowness = Math.ceil((10 * REFERENCE_ROUNDS_PER_SECOND) / roundsPerSecond) / 10;
  return Math.min(Math.max(slowness, 1), SLOWNESS_MAX);
}

/** Returns the measured slowness of this host. Outside of a test run, as in a benchmark, it is 1. */
export function hostSlowness(): number {
  const text = process.env[SLOWNESS_VARIABLE] ?? "1";
  const slowness = Number(text);
  if (!(slowness >= 1)) throw new TypeError(`${SLOWNESS_VARIABLE}=${text} must be a number of at least 1`);
  return slowness;
}

/** Returns a timeout for this host, given the timeout that is enough on a fast one. */
export function scaled(timeoutMs: number): number {
  return Math.min(Math.round(timeoutMs * hostSlowness()), TIMER_MS_MAX);
}
