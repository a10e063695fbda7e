export { isUpstreamDataDir, openUpstreamDataDir, requireStopped, type UpstreamDataDir } from "./data-dir.ts";
export { UpstreamDatabase } from "./database.ts";
export {
  /** @deprecated use `UpstreamEncoder` */
  UpstreamEncoder as StockEncoder,
  UpstreamEncoder,
  type UpstreamSummary,
} from "./encoder.ts";
export { UpstreamDataError } from "./errors.ts";
export { type HashKv, HashRevisionError, hashKvOf } from "./hash-kv.ts";
export { lockHolder } from "./lock-holder.ts";
export type { UpstreamAlarm, UpstreamAuth, UpstreamLease, UpstreamMember } from "./schema.ts";
export { type SnapshotStatus, snapshotStatus } from "./status.ts";
export { hasTrailer, TRAILER_BYTES, verifyTrailer } from "./trailer.ts";
export { isV2Request } from "./v2-replay.ts";
export { readWal, type WalContent } from "./wal.ts";
