export { Backoff, type BackoffOptions, sleep } from "./backoff.ts";
export { ByteArena } from "./byte-arena.ts";
export { bytesToKey, keyToBytes } from "./bytes-key.ts";
export { crc32, crc32c } from "./crc32c.ts";
export { formatDuration, type ParsedDuration, parseGoDuration } from "./duration.ts";
export { AssertionError, assert, CoreError, type ErrorDetails, formatErrorChain, unreachable } from "./errors.ts";
export {
  type ClusterId,
  fullHexId,
  hexId,
  type LeaseId,
  type MachineId,
  type MemberId,
  type Revision,
  type UnitName,
} from "./ids.ts";
export { isJsonObject, type JsonObject, parseJsonObject, readJsonObject } from "./json.ts";
export { memoize } from "./memoize.ts";
export { forEachParallel } from "./parallel.ts";
export {
  type Clock,
  type LogFields,
  type Logger,
  type LogLevel,
  type Random,
  silentLogger,
  TIMER_MS_MAX,
} from "./ports.ts";
export { prefixEnd } from "./prefix-end.ts";
export { quoteBytes, quoteShellWord } from "./quote.ts";
export { parseRetryAfter } from "./retry-after.ts";
export { VERSION } from "./version.ts";
