// Names of 0.1.0, for programs that use them. What they stood for is in `@keelson/coordination` now.
import type {
  CommitResult,
  Condition,
  Entry,
  KeyRange,
  Session,
  Snapshot,
  Write as StoreWrite,
  WatchBatch,
} from "@keelson/coordination";
import { EtcdStore, LeaseGoneError } from "@keelson/coordination";
import { type MemoryEtcd, MemoryStore } from "@keelson/coordination/testing";
import type { EtcdClient } from "@keelson/etcd-client";
import type { Clock } from "@keelson/types";

/** @deprecated use `Write` of `@keelson/coordination`, with the `lease` of the session */
export type Write =
  StoreWrite | { readonly type: "put"; readonly key: string; readonly value: string; readonly session: Session };

/** @deprecated use `EtcdStore`, and close its client yourself */
export class EtcdFleetStore extends EtcdStore implements AsyncDisposable {
  readonly #client: EtcdClient;

  constructor(client: EtcdClient) {
    super(client);
    this.#client = client;
  }

  override read(ranges: string | readonly KeyRange[], signal?: AbortSignal): Promise<Snapshot> {
    return super.read(rangesOf(ranges), signal);
  }

  override commit(
    conditions: readonly Condition[],
    writes: readonly Write[],
    signal?: AbortSignal,
  ): Promise<CommitResult> {
    return super.commit(conditions, writes.map(withLease), signal);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#client.close();
  }
}

/** @deprecated use `MemoryStoreOptions` of `@keelson/coordination/testing` */
export interface MemoryStoreOptions {
  readonly etcd: MemoryEtcd;
  readonly clock: Clock;
  readonly latencyMs?: number | (() => number);
  readonly timeoutMs?: number;
}

/** @deprecated use `MemoryStore` of `@keelson/coordination/testing` */
export class MemoryFleetStore extends MemoryStore implements AsyncDisposable {
  constructor({ etcd, latencyMs = 1, timeoutMs = 5_000 }: MemoryStoreOptions) {
    super(etcd, { latencyMs, timeoutMs });
  }

  override read(ranges: string | readonly KeyRange[], signal?: AbortSignal): Promise<Snapshot> {
    return super.read(rangesOf(ranges), signal);
  }

  override commit(
    conditions: readonly Condition[],
    writes: readonly Write[],
    signal?: AbortSignal,
  ): Promise<CommitResult> {
    return super.commit(conditions, writes.map(withLease), signal);
  }

  async [Symbol.asyncDispose](): Promise<void> {}
}

function rangesOf(ranges: string | readonly KeyRange[]): readonly KeyRange[] {
  return typeof ranges === "string" ? [{ prefix: ranges }] : ranges;
}

function withLease(write: Write): StoreWrite {
  if (!("session" in write)) return write;
  const { session, ...put } = write;
  return { ...put, lease: session.lease };
}

export type { CommitResult, Condition, Leadership, StoreEvent } from "@keelson/coordination";
/** @deprecated use `MemoryEtcd` of `@keelson/coordination/testing` */
export { MemoryEtcd } from "@keelson/coordination/testing";
/** @deprecated use `LeaseGoneError` */
export { LeaseGoneError as SessionLostError };
/** @deprecated use `WatchBatch` of `@keelson/coordination` */
export type StoreBatch = WatchBatch;
/** @deprecated use `Entry` of `@keelson/coordination` */
export type StoreEntry = Entry;
/** @deprecated use `Session` of `@keelson/coordination` */
export type StoreSession = Session;
/** @deprecated use `Snapshot` of `@keelson/coordination` */
export type StoreSnapshot = Snapshot;
