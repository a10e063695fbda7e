export { bytesToKey, keyToBytes } from "@keelson/types";
export { type LatestRecord, type MvccBackend, putLatest, type RecordRun } from "./backend.ts";
export { compareBytes } from "./bytes.ts";
export {
  CompactedError,
  CorruptValueError,
  DuplicateKeyError,
  FutureRevisionError,
  KeyNotFoundError,
  LeaseNotFoundError,
  MissingRevisionError,
  type MvccError,
} from "./errors.ts";
export type { EventLogLimits, WatchSource } from "./event-log.ts";
export type { HistoryOptions } from "./history.ts";
export { type ImportOptions, type ImportResult, type ImportTarget, MvccImport } from "./import.ts";
export type { ImportPart } from "./import-part.ts";
export { isEmptyRange, type KeyRange, keyRange, prefixEnd, rangeContains } from "./key-range.ts";
export type { KvHashTask } from "./kv-hash.ts";
export { MemoryBackend } from "./memory-backend.ts";
export { CACHED_KEYS_MAX, type RangeParts } from "./range-parts.ts";
export { MvccRestore, type RestoreResult } from "./restore.ts";
export { StateHash } from "./state-hash.ts";
export { MvccStore, StoreFailedError, type StoreOptions } from "./store.ts";
export { findDuplicateKey } from "./txn.ts";
export type {
  Compare,
  CompareResult,
  DeleteRangeOptions,
  DeleteRangeResult,
  HashResult,
  KeyValue,
  LeaseMove,
  MvccEvent,
  PutOptions,
  PutResult,
  RangeOptions,
  RangeResult,
  RevisionEvents,
  SortOrder,
  SortTarget,
  Txn,
  TxnOp,
  TxnOpResult,
  TxnResult,
  WriteChecks,
  WriteResult,
} from "./types.ts";
export { UnfinishedWrite } from "./unfinished-write.ts";
export {
  decodeUpstreamKey,
  decodeUpstreamRecord,
  encodeUpstreamKey,
  encodeUpstreamValue,
  toUpstreamPart,
  UPSTREAM_BUCKET,
  type UpstreamPart,
  type UpstreamRecord,
} from "./upstream-record.ts";
export { UpstreamTranscoder } from "./upstream-transcoder.ts";
export {
  type WatchCreation,
  type Watcher,
  type WatchFilter,
  WatchHub,
  type WatchHubOptions,
  type WatchPull,
  type WatchRequest,
} from "./watch-hub.ts";
