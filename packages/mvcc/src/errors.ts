import { CoreError, type ErrorDetails, type LeaseId, type Revision } from "@keelson/types";

/**
 * The errors with which a store refuses a request. `etcdText` is exactly the text with which etcd answers the client.
 */
export type MvccError =
  CompactedError | FutureRevisionError | KeyNotFoundError | LeaseNotFoundError | DuplicateKeyError;

/** The revision of a read, watch or compaction was compacted. */
export class CompactedError extends CoreError<"ERR_COMPACTED"> {
  readonly code = "ERR_COMPACTED";
  readonly etcdText = "etcdserver: mvcc: required revision has been compacted";
  /** The lowest readable revision. */
  readonly compactRevision: Revision;

  constructor(revision: Revision, compactRevision: Revision) {
    super("mvcc: required revision has been compacted", { revision, compactRevision });
    this.compactRevision = compactRevision;
  }
}

/** The revision of a read or compaction is later than the store's. */
export class FutureRevisionError extends CoreError<"ERR_FUTURE_REVISION"> {
  readonly code = "ERR_FUTURE_REVISION";
  readonly etcdText = "etcdserver: mvcc: required revision is a future revision";

  constructor(revision: Revision, current: Revision) {
    super("mvcc: required revision is a future revision", { revision, current });
  }
}

/** The key of a put with `ignoreValue` or `ignoreLease` does not exist. */
export class KeyNotFoundError extends CoreError<"ERR_KEY_NOT_FOUND"> {
  readonly code = "ERR_KEY_NOT_FOUND";
  readonly etcdText = "etcdserver: key not found";

  constructor(key: Uint8Array) {
    super("key not found", { key });
  }
}

/** The lease of a put does not exist according to the caller's `leaseExists`. */
export class LeaseNotFoundError extends CoreError<"ERR_LEASE_NOT_FOUND"> {
  readonly code = "ERR_LEASE_NOT_FOUND";
  readonly etcdText = "etcdserver: requested lease not found";

  constructor(lease: LeaseId) {
    super("requested lease not found", { lease });
  }
}

/** A transaction could change a key twice. */
export class DuplicateKeyError extends CoreError<"ERR_DUPLICATE_KEY"> {
  readonly code = "ERR_DUPLICATE_KEY";
  readonly etcdText = "etcdserver: duplicate key given in txn request";

  constructor(key: Uint8Array) {
    super("duplicate key given in txn request", { key });
  }
}

/** A stored record has a wrong checksum or cannot be decoded. Stop the member, and restore it from another one. */
export class CorruptValueError extends CoreError<"ERR_CORRUPT_VALUE"> {
  readonly code = "ERR_CORRUPT_VALUE";

  constructor(what: string, details: ErrorDetails) {
    super(`corrupt record in the key space: ${what}`, details);
  }
}

/** Records are missing from the history, or the restored state differs from the recorded hash. */
export class MissingRevisionError extends CoreError<"ERR_MISSING_REVISION"> {
  readonly code = "ERR_MISSING_REVISION";

  constructor(what: string, details: ErrorDetails) {
    super(`gap in the key space: ${what}`, details);
  }
}
