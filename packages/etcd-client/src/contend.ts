import { invalidArgument } from "./arguments.ts";
import { CompactedError, canceled, EtcdError, NotOwnerError } from "./errors.ts";
import type { KeyValue } from "./key-value.ts";
import { leaseHex } from "./keys.ts";
import { compare, op } from "./txn.ts";
import type { Bytes, Compare, ContendOptions, KeyOperations, Lease, TxnResult } from "./types.ts";

// The recipe of clientv3/concurrency: each contender creates a key under `<name>/`, bound to its lease, and the oldest key
// owns the lock or election. The key format is the same, so contenders of both clients share one queue.

/** A contender's place in the queue: its key and the key's create revision. */
export interface Place {
  readonly prefix: string;
  readonly key: string;
  readonly revision: number;
}

/** The result of joining the queue. `created` is false if this lease was in the queue already. */
interface Queued {
  readonly place: Place;
  readonly created: boolean;
  readonly value: Uint8Array | undefined;
  readonly first: boolean;
}

/**
 * Joins the queue under `<name>/`, or finds the place that this lease has there. If the caller aborts, this rejects at
 * once while the transaction runs on: only its result shows whether there is a key to delete.
 */
export async function enqueue(
  client: KeyOperations,
  name: string,
  value: Bytes,
  options: ContendOptions,
): Promise<Queued> {
  checkLease(options);
  const { signal } = options;
  const queued = transactQueue(client, name, value, options);
  if (signal === undefined) return await queued;
  const aborted = Promise.withResolvers<never>();
  const abort = () => {
    aborted.reject(canceled(signal));
    queued.then(({ place, created }) => (created ? withdraw(client, place) : undefined)).catch(() => undefined);
  };
  signal.addEventListener("abort", abort, { once: true });
  try {
    const answer = await Promise.race([queued, aborted.promise]);
    // Aborted just as the answer arrived: `abort` deletes the key.
    if (isAborted(signal)) throw canceled(signal);
    return answer;
  } finally {
    signal.removeEventListener("abort", abort);
  }
}

/** Callers in JavaScript forget the lease, or pass its id, which cannot report that the lease is lost. */
function checkLease(options: Partial<ContendOptions> | undefined): void {
  const lease: Partial<Lease> | undefined = options?.lease;
  if (lease?.lost !== undefined) return;
  throw invalidArgument("{ lease } of a lock or election", "a Lease of client.lease.grant()", lease);
}

async function transactQueue(
  client: KeyOperations,
  name: string,
  value: Bytes,
  options: ContendOptions,
): Promise<Queued> {
  const prefix = `${name}/`;
  const key = `${prefix}${leaseHex(options.lease.id)}`;
  const owner = op.get({ prefix }, { sort: { by: "create", order: "ascend" }, limit: 1 });
  const result = await untilCertain(client, options, () =>
    client
      .txn()
      .if(compare.missing(key))
      .then(op.put(key, value, { lease: options.lease.id }), owner)
      .else(op.get({ key }), owner)
      .commit(),
  );
  const mine = result.succeeded ? undefined : firstKv(result, 0);
  const revision = mine?.createRevision ?? result.revision;
  const oldest = firstKv(result, 1);
  return {
    place: { prefix, key, revision },
    created: result.succeeded,
    value: mine?.value,
    first: oldest === undefined || oldest.createRevision === revision,
  };
}

/**
 * Repeats the transaction that joins the queue until its outcome is known. Other writes must not be repeated like this;
 * here the compare on our own key lets the next attempt find what the previous one did.
 */
async function untilCertain(
  client: KeyOperations,
  { lease, signal }: ContendOptions,
  attempt: () => Promise<TxnResult>,
): Promise<TxnResult> {
  for (;;) {
    lease.lost.throwIfAborted();
    if (signal !== undefined && isAborted(signal)) throw canceled(signal);
    try {
      return await attempt();
    } catch (error) {
      const isUncertain = error instanceof EtcdError && (error.outcomeUnknown || error.code === "ERR_UNAVAILABLE");
      if (!isUncertain || isAborted(signal)) throw error;
      await client.pause(both(lease, signal));
    }
  }
}

/** Waits until all earlier contenders have left, then checks that our own key still exists. */
export async function waitUntilFirst(client: KeyOperations, place: Place, options: ContendOptions): Promise<void> {
  const signal = both(options.lease, options.signal);
  try {
    for (;;) {
      const before = await client.range(
        { prefix: place.prefix },
        { maxCreateRevision: place.revision - 1, sort: { by: "create", order: "descend" }, limit: 1, signal },
      );
      const last = before.kvs[0];
      if (last === undefined) break;
      await awaitDelete(client, last.key, before.revision + 1, signal);
    }
    // Our own lease may have expired while we waited (Jepsen 2020 found locks granted in that case).
    const mine = await client.get(place.key, { signal });
    if (mine?.createRevision !== place.revision) throw new NotOwnerError(place.key);
  } catch (error) {
    options.lease.lost.throwIfAborted();
    if (options.signal?.aborted === true) throw canceled(options.signal);
    throw error;
  }
}

/**
 * Waits until a key is deleted after a revision. Also returns when that part of the history was compacted, so callers
 * have to read the key again.
 */
export async function awaitDelete(client: KeyOperations, key: Uint8Array, startRevision: number, signal: AbortSignal) {
  try {
    for await (const { events } of client.watch({ key, startRevision, filters: ["noput"], signal })) {
      if (events.length > 0) return;
    }
  } catch (error) {
    if (!(error instanceof CompactedError)) throw error;
  }
  signal.throwIfAborted();
}

/** Deletes our key if it is still the one that we created. Best effort: otherwise the key expires with its lease. */
export async function withdraw(client: KeyOperations, place: Place): Promise<void> {
  await client
    .txn()
    .if(isOurs(place))
    .then(op.delete(place.key))
    .commit()
    .catch(() => undefined);
}

/** Returns a condition that holds as long as `place` is ours. */
export function isOurs(place: Place): Compare {
  return compare.createRevision(place.key, "=", place.revision);
}

function firstKv(result: TxnResult, index: number): KeyValue | undefined {
  const part = result.results[index];
  return part?.type === "get" ? part.kvs[0] : undefined;
}

// A function, because the compiler would take `aborted` for unchanged after an `await`.
export function isAborted(signal: AbortSignal | undefined): boolean {
  return signal?.aborted === true;
}

function both(lease: Lease, signal: AbortSignal | undefined): AbortSignal {
  return signal === undefined ? lease.lost : AbortSignal.any([lease.lost, signal]);
}
