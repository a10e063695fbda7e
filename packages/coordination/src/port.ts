import type { LeaseId, Revision } from "@keelson/types";

/** A key with its value, both as text. */
export interface Entry {
  readonly key: string;
  readonly value: string;
  readonly createRevision: Revision;
  readonly modRevision: Revision;
  /** The lease that the key is attached to; 0n for none. */
  readonly lease: LeaseId;
}

/** A single key, or all keys that start with a prefix. */
export type KeyRange = { readonly key: string } | { readonly prefix: string };

/** The keys of one or more ranges at one revision. */
export interface Snapshot {
  readonly revision: Revision;
  /** Sorted by key; a key that is in several ranges appears once. */
  readonly entries: readonly Entry[];
}

/**
 * Compares a key's create revision, mod revision or lease with a value. A key that does not exist has revision 0 and lease 0n.
 * The last form holds when no key below the prefix was created after the revision.
 */
export type Condition =
  | { readonly key: string; readonly createRevision: Revision }
  | { readonly key: string; readonly modRevision: Revision }
  | { readonly key: string; readonly lease: LeaseId }
  | { readonly prefix: string; readonly noneAfter: Revision };

/** A write of a transaction. A key that is put with a lease is deleted when the lease expires. */
export type Write =
  | { readonly type: "put"; readonly key: string; readonly value: string; readonly lease?: LeaseId | undefined }
  | { readonly type: "delete"; readonly key: string }
  | { readonly type: "deletePrefix"; readonly prefix: string };

/** Writes that are applied together if all conditions hold, and not at all otherwise. */
export interface Transaction {
  readonly conditions: readonly Condition[];
  readonly writes: readonly Write[];
}

/** Outcome of {@link CoordinationStore.commit}. */
export interface CommitResult {
  /** False when a condition did not hold, so that nothing was written. */
  readonly isCommitted: boolean;
  /** The store's revision after the transaction. */
  readonly revision: Revision;
}

/** A change of one key. */
export type StoreEvent =
  | { readonly type: "put"; readonly entry: Entry }
  | { readonly type: "delete"; readonly key: string; readonly modRevision: Revision };

/** The changes of one or more whole revisions, in order. */
export interface WatchBatch {
  /** The last of these revisions. */
  readonly revision: Revision;
  readonly events: readonly StoreEvent[];
}

/** A lease that the store keeps alive until it is closed or lost. */
export interface Session {
  readonly lease: LeaseId;
  /** Aborts when the lease has ended, or has not been renewed for its whole time to live. */
  readonly lost: AbortSignal;
  /**
   * Ends the session; never throws. With `revoke` the lease expires at once, or when it expires if the store cannot be reached.
   * Without, it expires later, which may take as long as the store's client is open.
   */
  close(options: { readonly revoke: boolean }): Promise<void>;
}

/** A won election, as a condition for the leader's writes: it fails once another leader has been elected. */
export interface Leadership {
  readonly key: string;
  readonly createRevision: Revision;
}

/** Maximum number of conditions, and of writes, in one transaction: the default of etcd's `--max-txn-ops`. */
export const TXN_OPS_MAX = 128;

/**
 * The part of etcd that fleet and locksmith use. `EtcdStore` implements it on an etcd cluster, `MemoryStore` of
 * `@keelson/coordination/testing` in memory; both pass the suite in `@keelson/coordination/contract`.
 *
 * Methods throw `StoreUnavailableError` when etcd does not answer, and never retry a write.
 *
 * There are two kinds of leases. A session is renewed by the store and ends with the process. `grant`, `keepAlive` and
 * `revoke` leave the renewal to the caller, for a lease that has to outlive the process, such as that of a reboot lock.
 */
export interface CoordinationStore {
  /** Reads the ranges linearizably. */
  read(ranges: readonly KeyRange[], signal?: AbortSignal): Promise<Snapshot>;
  /** Applies all writes or none. Takes `TXN_OPS_MAX` conditions and writes at most. @throws LeaseGoneError */
  commit(conditions: readonly Condition[], writes: readonly Write[], signal?: AbortSignal): Promise<CommitResult>;
  /**
   * Yields all changes below `prefix` after a revision, each once and in order, also across reconnections. Returns when
   * `signal` aborts. @throws StoreCompactedError when the revision has been compacted
   */
  watch(prefix: string, afterRevision: Revision, signal: AbortSignal): AsyncIterable<WatchBatch>;
  /**
   * Resolves when a key below `prefix` has changed after a revision, or `signal` aborts. May also resolve without a change:
   * read afterwards. Never rejects.
   */
  changed(prefix: string, afterRevision: Revision, signal: AbortSignal): Promise<void>;
  /** Grants a lease that the caller renews. The store may grant more seconds than requested. */
  grant(ttlS: number, signal?: AbortSignal): Promise<{ readonly id: LeaseId; readonly ttlS: number }>;
  /** Renews a lease and returns its time to live in seconds; 0 when it has ended. */
  keepAlive(id: LeaseId, signal?: AbortSignal): Promise<number>;
  /** Ends a lease and deletes its keys. Does nothing when the lease has already ended. */
  revoke(id: LeaseId, signal?: AbortSignal): Promise<void>;
  /** Grants a lease of `ttlMs`, rounded up to whole seconds by etcd, and keeps it alive. */
  openSession(ttlMs: number): Promise<Session>;
  /**
   * Waits until the session is the leader of the election `name`. Losing the session later ends the leadership. Rejects with
   * the signal's reason. @throws LeaseGoneError when the session ends while it waits
   */
  campaign(session: Session, name: string, value: string, signal: AbortSignal): Promise<Leadership>;
}
