import type { Channel, ChannelTls } from "@keelson/grpc";
import type { ResponseHeader } from "@keelson/proto";
import type { Clock, LeaseId, Logger, MemberId, Random, Revision } from "@keelson/types";
import type { KeyValue } from "./key-value.ts";
import type { EtcdClientEvent } from "./reachability.ts";

/** A key or value. Text is encoded as UTF-8. */
export type Bytes = string | Uint8Array;

/** One key; all keys with a prefix (`""` for every key); or the range `[from, to)`, which has no end without `to`. */
export type KeyRange =
  { readonly key: Bytes } | { readonly prefix: Bytes } | { readonly from: Bytes; readonly to?: Bytes | undefined };

/** A user with the password, for whom the client fetches and renews tokens; or a token that the caller obtained. */
export type Credentials = { readonly user: string; readonly password: string } | { readonly token: string };

/** Options of an {@link EtcdClient}. Without any it connects to etcd on this machine. */
export interface EtcdClientOptions {
  /**
   * `http://host:port`, `https://host:port`, `unix:///path`, or `host:port`: a list, or text with commas between them.
   * Default `http://127.0.0.1:2379`.
   */
  readonly endpoints?: string | readonly string[] | undefined;
  /** Timeout of one attempt to connect to one endpoint, milliseconds. Default 2000. */
  readonly dialTimeoutMs?: number | undefined;
  /** Timeout of one request with all its attempts, milliseconds. Default 5000. */
  readonly requestTimeoutMs?: number | undefined;
  /** Interval of pings on open connections, milliseconds; etcd allows no less than 5000. Default 5500. */
  readonly keepAliveMs?: number | undefined;
  /** Time without an answer to a ping after which a connection counts as lost, milliseconds. Default 2500. */
  readonly keepAliveTimeoutMs?: number | undefined;
  /**
   * Interval at which the client replaces `endpoints` by the client URLs of the members, milliseconds. Default: never.
   */
  readonly syncIntervalMs?: number | undefined;
  /** Maximum size of a request, bytes. Default 64 MiB; a server accepts 1.5 MiB unless it is configured otherwise. */
  readonly maxRequestBytes?: number | undefined;
  /** Maximum size of a response. By default there is no limit. */
  readonly maxResponseBytes?: number | undefined;
  /** Settings of TLS for `https` endpoints. */
  readonly tls?: ChannelTls | undefined;
  /** Needed once authentication is on, unless a client certificate names the user. */
  readonly credentials?: Credentials | undefined;
  /** Receives an event when the client loses its connection to the cluster, and when it is back. */
  readonly onEvent?: ((event: EtcdClientEvent) => void) | undefined;
  /** Receives reconnects and other problems that the client handles itself. Default: none are logged. */
  readonly logger?: Logger | undefined;
  /** For tests. Default: the system's. */
  readonly clock?: Clock | undefined;
  /** For tests. Default: the system's. */
  readonly random?: Random | undefined;
  /** Opens the connection to an endpoint. For tests. */
  readonly connect?: ((target: string) => Channel) | undefined;
}

/** Limits of one call. */
export interface CallLimits {
  /** Rejects the call. A write that was sent may still be applied. */
  readonly signal?: AbortSignal | undefined;
  /** Overrides the client's `requestTimeoutMs`. */
  readonly timeoutMs?: number | undefined;
}

/** Options of a read. */
export interface RangeOptions extends CallLimits {
  /** Revision to read at. Default: the latest. */
  readonly revision?: Revision | undefined;
  /** Maximum number of keys to return. Default: all. `more` of the result says whether there were others. */
  readonly limit?: number | undefined;
  /** Reads the local state of one member without consensus, which may be stale. */
  readonly serializable?: boolean | undefined;
  /** Leaves out the values. */
  readonly keysOnly?: boolean | undefined;
  /** Returns only `count`, and no keys. */
  readonly countOnly?: boolean | undefined;
  /** Default: ascending by key. The server sorts, and applies `limit` afterwards. */
  readonly sort?: {
    readonly by: "key" | "version" | "create" | "mod" | "value";
    readonly order: "ascend" | "descend";
  };
  /** Leaves out keys that were last written before this revision. */
  readonly minModRevision?: Revision | undefined;
  /** Leaves out keys that were last written after this revision. */
  readonly maxModRevision?: Revision | undefined;
  /** Leaves out keys that were created before this revision. */
  readonly minCreateRevision?: Revision | undefined;
  /** Leaves out keys that were created after this revision. */
  readonly maxCreateRevision?: Revision | undefined;
}

/** Result of a read. */
export interface RangeResult {
  /** The store's revision at the time of the read. */
  readonly revision: Revision;
  /** The keys that exist; an empty list is no error. */
  readonly kvs: readonly KeyValue[];
  /** More keys matched than `limit` allowed. */
  readonly more: boolean;
  /** Number of keys in the range, regardless of `limit` and filters. */
  readonly count: number;
}

/** One page of a range that is read page by page. */
export interface RangePage {
  /** The same for all pages: the requested revision, or that of the first page. */
  readonly revision: Revision;
  /** In key order. The pages together have every key once. */
  readonly kvs: readonly KeyValue[];
}

/** A part of a range that the server streams. */
export interface RangePiece {
  /** In key order. */
  readonly kvs: readonly KeyValue[];
  /** Revision, count and `more` of the whole range. Only the last piece has it. */
  readonly end?: Omit<RangeResult, "kvs">;
}

/** Options for reading all keys of a range. `timeoutMs` applies to each page. */
export interface GetAllOptions extends CallLimits {
  /** Revision to read at. Default: the latest when the first page is read. */
  readonly revision?: Revision | undefined;
  /** Maximum number of keys per request. Default 10000; fewer if the values are large. */
  readonly pageSize?: number | undefined;
  /** Reads the local state of one member without consensus, which may be stale. */
  readonly serializable?: boolean | undefined;
  /** Leaves out the values. */
  readonly keysOnly?: boolean | undefined;
}

/** Options of a write. */
export interface PutOptions extends CallLimits {
  /** Lease that deletes the key when it expires or is revoked. Default: none, so the key stays. */
  readonly lease?: LeaseId | { readonly id: LeaseId } | undefined;
  /** Returns the previous version of the key. */
  readonly prevKv?: boolean | undefined;
  /** Keeps the value and changes only the lease. The key must exist. */
  readonly ignoreValue?: boolean | undefined;
  /** Keeps the lease and changes only the value. The key must exist. */
  readonly ignoreLease?: boolean | undefined;
}

/** Result of a write. */
export interface PutResult {
  /** Revision that the write created. */
  readonly revision: Revision;
  /** Undefined without the option `prevKv`, and if the key did not exist. */
  readonly prevKv: KeyValue | undefined;
}

/** Options of a delete. */
export interface DeleteOptions extends CallLimits {
  /** Returns the deleted keys. */
  readonly prevKv?: boolean | undefined;
}

/** Result of a delete. */
export interface DeleteResult {
  /** Revision that the delete created, or the current one if there was nothing to delete. */
  readonly revision: Revision;
  /** Number of deleted keys. */
  readonly deleted: number;
  /** The deleted keys, with the option `prevKv`. Otherwise empty. */
  readonly prevKvs: readonly KeyValue[];
}

/** A change of one key. */
export interface WatchEvent {
  /** Keys of a lease that expires are deleted, too. */
  readonly type: "put" | "delete";
  /** For a delete, only `key` and `modRevision` are set. */
  readonly kv: KeyValue;
  /**
   * The previous version, if the watch asked for it with `prevKv`, the key existed, and that version is not compacted.
   */
  readonly prevKv: KeyValue | undefined;
}

/**
 * Events in order. When a batch arrives, every matching event up to `revision` has been delivered; events of one
 * revision always share a batch. `events` is empty in a progress notification. Servers before 3.4.25 and 3.5.8 may
 * answer `requestProgress` before earlier events. With them, `revision` is that of the last event or notification, and
 * only `header` has the server's.
 */
export interface WatchBatch {
  /** Revision up to which this watch has delivered everything. To resume later, start from the next one. */
  readonly revision: Revision;
  /** In the order of the writes. */
  readonly events: readonly WatchEvent[];
  /** Header of the server's response. */
  readonly header: ResponseHeader | undefined;
}

/** What to watch, and from where. */
export type WatchOptions = KeyRange & {
  /** First revision to deliver. Default: the first one after the creation of the watch. */
  readonly startRevision?: Revision | undefined;
  /** Adds the previous version of the key to each event. */
  readonly prevKv?: boolean | undefined;
  /** Event types that the server leaves out. */
  readonly filters?: readonly ("noput" | "nodelete")[] | undefined;
  /**
   * Also yields empty batches: at the server's interval (10 min by default) while there are no events, and in answer to
   * `requestProgress`. With `"requested"` only the latter.
   */
  readonly progressNotify?: boolean | "requested" | undefined;
  /** Ends the iteration, without an error. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Maximum number of events buffered for a slow reader. Above it, the client cancels the watch at the server and
   * resumes it once the reader has caught up. Default 16384.
   */
  readonly maxBufferedEvents?: number | undefined;
};

/**
 * A watch that survives reconnects: no event is lost or repeated. Iteration throws CompactedError when the next
 * revision no longer exists, also because the cluster was reset or restored from an older snapshot, and EtcdError when
 * the server refuses the watch. Leaving the iteration cancels the watch.
 */
export interface Watch extends AsyncIterableIterator<WatchBatch> {
  /** Resolves with the first revision that will be delivered, once a server has accepted the watch. */
  readonly created: Promise<Revision>;
  /** Header of the latest response that accepted the watch, with the server's revision; undefined before `created` resolves. */
  readonly header?: ResponseHeader | undefined;
  /** Ends the iteration without an error. Batches that were not read are dropped. */
  cancel(): void;
}

/** A lease that the client renews until the lease is revoked or lost, or the client is closed. */
export interface Lease extends AsyncDisposable {
  /** Id of the lease. The option `lease` of a write takes it, or the lease itself. */
  readonly id: LeaseId;
  /** TTL as granted, seconds. */
  readonly ttl: number;
  /**
   * Fires when the lease has certainly ended: its TTL has passed on the local monotonic clock since the last answered
   * renewal was sent, a server reported it as gone, or it was revoked here. The reason is a LeaseLostError.
   */
  readonly lost: AbortSignal;
  /** Returns the milliseconds until `lost` fires if no further renewal succeeds. */
  remainingMs(): number;
  /** Revokes the lease, which deletes its keys. */
  revoke(limits?: CallLimits): Promise<void>;
}

/** State of a lease. */
export interface LeaseInfo {
  /** Id of the lease that was asked about. */
  readonly id: LeaseId;
  /** Remaining TTL, seconds; -1 if the lease does not exist. */
  readonly ttl: number;
  /** TTL with which the lease was granted, seconds. */
  readonly grantedTtl: number;
  /** Keys that end with the lease, if the option `keys` was set. Otherwise empty. */
  readonly keys: readonly Uint8Array[];
}

/** Grants, renews and revokes leases. */
export interface LeaseClient {
  /**
   * Grants a lease and renews it until it is revoked or lost; with `keepAlive: false` it expires after `ttlS` seconds. @throws {EtcdError}
   * ERR_LEASE_EXIST, ERR_LEASE_TTL_TOO_LARGE, …
   */
  grant(
    ttlS: number,
    options?: CallLimits & { readonly id?: LeaseId | undefined; readonly keepAlive?: boolean | undefined },
  ): Promise<Lease>;
  /** Revokes a lease, which deletes its keys. Rejects if the lease does not exist. */
  revoke(id: LeaseId, limits?: CallLimits): Promise<void>;
  /** Renews a lease once. Resolves with the new TTL in seconds; 0 if the lease does not exist. */
  keepAliveOnce(id: LeaseId, limits?: CallLimits): Promise<number>;
  /** Returns the state of a lease. Does not reject for one that does not exist: its `ttl` is -1. */
  timeToLive(id: LeaseId, options?: CallLimits & { readonly keys?: boolean }): Promise<LeaseInfo>;
  /** Returns the ids of all leases of the cluster. */
  list(limits?: CallLimits): Promise<readonly LeaseId[]>;
}

/** Options for taking part in an election, or waiting for a lock. */
export interface ContendOptions {
  /** Ownership ends with this lease, also if the process crashes. A short TTL frees the lock sooner then. */
  readonly lease: Lease;
  /** Leaves the queue and rejects the call. */
  readonly signal?: AbortSignal | undefined;
}

/** Ownership of a lock or election: our key is the oldest one under its prefix. */
export interface Ownership extends AsyncDisposable {
  /** `<name>/<lease in hex>` */
  readonly key: string;
  /** Create revision of the key. It grows with each owner, so it is a fencing token. */
  readonly revision: Revision;
  /**
   * Returns a condition that holds as long as we are the owner. Put it into the `if` of every transaction that only the
   * owner may run.
   */
  compare(): Compare;
  /** Fires when the lease is lost or the key is deleted. */
  readonly lost: AbortSignal;
}

/** Leadership of an election, until it is resigned or lost. */
export interface Leadership extends Ownership {
  /** Changes the announced value. @throws {NotOwnerError} */
  proclaim(value: Bytes): Promise<void>;
  /** Gives up the leadership, so that the next candidate is elected. The lease is kept. */
  resign(): Promise<void>;
}

/** A lock that this client holds, until it is released or lost. */
export interface HeldLock extends Ownership {
  /** Releases the lock for the next client. The lease is kept. */
  release(): Promise<void>;
}

/** Options of {@link Election.observe}. */
export interface ObserveOptions {
  /** Ends the iteration. */
  readonly signal?: AbortSignal | undefined;
}

/** An election: one leader among all clients that campaign with the same name. */
export interface Election {
  /** Resolves when elected. @throws {LeaseLostError} */
  campaign(value: Bytes, options: ContendOptions): Promise<Leadership>;
  /** Returns the leader's key and value, or undefined if there is no leader. */
  leader(limits?: CallLimits): Promise<KeyValue | undefined>;
  /**
   * Yields the current leader and every later one, with all values that they proclaim, in order. If the history is
   * compacted before a slow reader gets to it, the iteration continues with the leader at that time.
   */
  observe(options?: ObserveOptions): AsyncIterable<KeyValue>;
}

/** A lock that one client holds at a time. Clients that wait receive it in the order in which they came. */
export interface Mutex {
  /** Resolves when the lock is held. @throws {LeaseLostError} */
  acquire(options: ContendOptions): Promise<HeldLock>;
  /** Resolves with undefined if another client holds the lock. */
  tryAcquire(options: ContendOptions): Promise<HeldLock | undefined>;
}

/** Relation between what the store has and the operand. */
export type CompareOperator = "=" | "!=" | ">" | "<";

/** A condition of a transaction, made by {@link compare}. */
export interface Compare {
  /** What to compare: `create` and `mod` are revisions. */
  readonly target: "version" | "create" | "mod" | "value" | "lease";
  /** One key, or a range, for each key of which the condition must hold. */
  readonly range: KeyRange;
  /** Relation between what the store has, on the left, and the operand. */
  readonly operator: CompareOperator;
  /** A number or id, or bytes if the value is compared. */
  readonly operand: number | bigint | Uint8Array;
}

/** An operation of a transaction, made by {@link op}. */
export type Op =
  | { readonly type: "get"; readonly range: KeyRange; readonly options: RangeOptions }
  | { readonly type: "put"; readonly key: Bytes; readonly value: Bytes; readonly options: PutOptions }
  | { readonly type: "delete"; readonly range: KeyRange; readonly options: DeleteOptions }
  | { readonly type: "txn"; readonly spec: TxnSpec };

/** A transaction as data. {@link Txn} builds one. */
export interface TxnSpec {
  /** Conditions, all of which must hold for `success` to run. */
  readonly compares: readonly Compare[];
  /** Operations that run if all conditions hold. */
  readonly success: readonly Op[];
  /** Operations that run otherwise. */
  readonly failure: readonly Op[];
}

/** Result of one operation of a transaction. */
export type OpResult =
  | ({ readonly type: "get" } & RangeResult)
  | ({ readonly type: "put" } & PutResult)
  | ({ readonly type: "delete" } & DeleteResult)
  | ({ readonly type: "txn" } & TxnResult);

/** Result of a transaction. */
export interface TxnResult {
  /** Revision that the transaction created, or the current one if it wrote nothing. */
  readonly revision: Revision;
  /** Whether every condition held, so that the `success` operations ran. */
  readonly succeeded: boolean;
  /** One result for each operation that ran, in order. */
  readonly results: readonly OpResult[];
}

/** Builds a transaction: `client.txn().if(...).then(...).else(...).commit()`. */
export interface Txn {
  /** Adds conditions. All must hold. */
  if(...compares: readonly Compare[]): Txn;
  /** Adds operations that run if all conditions hold. */
  then(...ops: readonly Op[]): Txn;
  /** Adds operations that run if a condition does not hold. */
  else(...ops: readonly Op[]): Txn;
  /** Sends the transaction. It is applied completely or not at all. A condition that does not hold is no error: see `succeeded`. */
  commit(limits?: CallLimits): Promise<TxnResult>;
}

/** The operations of a `KeySpace` of which locks, elections and reads by page consist. */
export interface KeyOperations {
  get(key: Bytes, options?: RangeOptions): Promise<KeyValue | undefined>;
  range(range: Bytes | KeyRange, options?: RangeOptions): Promise<RangeResult>;
  txn(): Txn;
  watch(options: WatchOptions): Watch;
  pause(signal?: AbortSignal): Promise<void>;
}

/** A permission of a role. */
export interface RolePermission {
  /** What the role may do with keys of the range. */
  readonly access: "read" | "write" | "readwrite";
  /** First key of the range, or the only one. */
  readonly key: Uint8Array;
  /** Empty for a single key; `"\0"` for all keys from `key` on. */
  readonly rangeEnd: Uint8Array;
}

/** A member of the cluster. */
export interface ClusterMember {
  /** Id that the cluster gave the member. It is not used again after the member is removed. */
  readonly id: MemberId;
  /** Empty until the member has started. */
  readonly name: string;
  /** URLs at which the other members reach it. */
  readonly peerUrls: readonly string[];
  /** URLs that it publishes to clients. Empty until it has started. */
  readonly clientUrls: readonly string[];
  /** Whether it copies the data without a vote. */
  readonly isLearner: boolean;
}

/** State of one member, as it reports it. */
export interface MemberStatus {
  /** The endpoint that was asked. */
  readonly endpoint: string;
  /** Id of the member behind the endpoint. */
  readonly memberId: MemberId;
  /** Id of its cluster. Members that should form one cluster, and differ here, were started as several. */
  readonly clusterId: bigint;
  /** Version of the server, such as `3.5.16`. */
  readonly version: string;
  /** Size of the store in bytes, with the free space that an upstream member keeps in its file. */
  readonly dbSize: number;
  /** Size of the store in bytes, without free space. */
  readonly dbSizeInUse: number;
  /** The size at which the member refuses writes, in bytes. Members before etcd 3.6 report 0. */
  readonly dbSizeQuota?: number;
  /** 0n if there is no leader. */
  readonly leader: MemberId;
  /** Latest revision that this member has applied. */
  readonly revision: Revision;
  /** Number of the current election; each new one increases it. */
  readonly raftTerm: number;
  /** Last log entry that is known to be committed. */
  readonly raftIndex: number;
  /** Last log entry that this member has applied. It falls behind `raftIndex` on a slow member. */
  readonly raftAppliedIndex: number;
  /** Whether it copies the data without a vote. */
  readonly isLearner: boolean;
  /** Active alarms, and that there is no leader. Empty if all is well. */
  readonly errors: readonly string[];
}

/** Whether an endpoint can be used. */
export interface EndpointHealth {
  /** The endpoint that was asked. */
  readonly endpoint: string;
  /** Whether it answered a linearizable read, so that it has a leader and a quorum. */
  readonly healthy: boolean;
  /** Time until the answer or the failure, milliseconds. */
  readonly tookMs: number;
  /** Why it is not healthy. */
  readonly error: Error | undefined;
}
