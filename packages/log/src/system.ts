// `@keelson/log/system`: what programs need of the system, such as clock and randomness, without the logger, which loads pino.

export { freePort } from "./free-port.ts";
export { holdProcess } from "./hold-process.ts";
export { lazyLibc, loadFfi } from "./load-ffi.ts";
export { SystemClock } from "./system-clock.ts";
export { SystemRandom } from "./system-random.ts";
