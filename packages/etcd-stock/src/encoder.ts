import { type BboltLayout, BboltWriter, type BucketWriter } from "@keelson/bbolt";
import { encodeUpstreamKey, encodeUpstreamValue, type UpstreamRecord, type UpstreamTranscoder } from "@keelson/mvcc";
import type { ConfState } from "@keelson/raft";
import type { MemberId, Revision } from "@keelson/types";
import {
  encodeAlarm,
  encodeCompactRevision,
  encodeConfState,
  encodeLease,
  encodeMember,
  memberKey,
  type UpstreamAlarm,
  type UpstreamAuth,
  type UpstreamLease,
  type UpstreamMember,
  u64,
  V2_BUCKET,
} from "./schema.ts";

/** Contents of a database except keys and leases. */
export interface UpstreamSummary {
  readonly applied: { readonly index: number; readonly term: number };
  readonly confState: ConfState;
  /** Last compaction; revision 0 if there was none. If it is not `done`, upstream continues it at its next start. */
  readonly compaction: { readonly revision: Revision; readonly done: boolean };
  /** Version of the cluster, such as `3.5.0`; empty if the members have not agreed on one yet. */
  readonly clusterVersion: string;
  readonly members: readonly UpstreamMember[];
  readonly removedMembers: readonly MemberId[];
  readonly alarms: readonly UpstreamAlarm[];
  readonly auth: UpstreamAuth;
}

/**
 * Shown by upstream's `etcdutl snapshot status`. 3.6 is the first version that reads it, and refuses later ones; 3.5 ignores it.
 */
const STORAGE_VERSION = "3.6.0";

/**
 * Writes a database in the format of upstream etcd 3.5, which 3.6 and later upgrade when they start. Records must be added in revision
 * order and leases in id order; the two can be interleaved. Memory use does not grow with their number.
 */
export class UpstreamEncoder {
  readonly #writer: BboltWriter;
  readonly #keys: BucketWriter;
  readonly #leases: BucketWriter;
  readonly #isCounting: boolean;
  #v2: BucketWriter | undefined;
  #v2Entries = 0;

  /** @param emit receives the pages after the head, see `BboltWriter` */
  constructor(emit?: (page: Buffer) => void) {
    this.#writer = new BboltWriter(emit);
    this.#isCounting = emit === undefined;
    this.#keys = this.#writer.bucket("key");
    this.#leases = this.#writer.bucket("lease");
  }

  record({ main, sub, tombstone, kv }: UpstreamRecord): void {
    this.#keys.put(encodeUpstreamKey(main, sub, tombstone), encodeUpstreamValue(kv, tombstone));
  }

  /** Adds the last record that a transcoder has read. */
  transcoded(record: UpstreamTranscoder): void {
    const at = this.#keys.reserve(record.keyBytes, record.valueBytes);
    // The shape of the tree depends on the keys and on the sizes of the values, not on their contents.
    if (this.#isCounting) record.writeKey(this.#keys.data, at);
    else record.write(this.#keys.data, at);
  }

  lease(lease: UpstreamLease): void {
    this.#leases.put(u64(lease.id), encodeLease(lease));
  }

  /** Adds a stored record of Keelson's v2 store. Its key becomes a value, since it can be longer than a key of bbolt. */
  v2Record(key: Uint8Array, value: Uint8Array): void {
    this.#v2 ??= this.#writer.bucket(V2_BUCKET);
    for (const part of [key, value]) this.#v2.put(u64(this.#v2Entries++), part);
  }

  finish(summary: UpstreamSummary): BboltLayout {
    const { applied, compaction, auth } = summary;
    this.#v2?.put(bytes("consistent_index"), u64(applied.index));
    const compacted = encodeCompactRevision(compaction.revision);
    this.#bucket("meta", [
      ["consistent_index", u64(applied.index)],
      ["term", u64(applied.term)],
      ["confState", encodeConfState(summary.confState)],
      ["storageVersion", bytes(STORAGE_VERSION)],
      ...(compaction.revision > 0 ? [["scheduledCompactRev", compacted] as const] : []),
      ...(compaction.revision > 0 && compaction.done ? [["finishedCompactRev", compacted] as const] : []),
    ]);
    this.#bucket("cluster", summary.clusterVersion === "" ? [] : [["clusterVersion", bytes(summary.clusterVersion)]]);
    this.#bucket(
      "alarm",
      summary.alarms.map((a) => [encodeAlarm(a), new Uint8Array(0)]),
    );
    this.#bucket(
      "members",
      summary.members.map((m) => [memberKey(m.id), encodeMember(m)]),
    );
    this.#bucket(
      "members_removed",
      summary.removedMembers.map((id) => [memberKey(id), bytes("removed")]),
    );
    this.#bucket("auth", [
      ["authEnabled", Uint8Array.of(auth.enabled ? 1 : 0)],
      ["authRevision", u64(auth.revision)],
    ]);
    this.#bucket("authUsers", auth.users);
    this.#bucket("authRoles", auth.roles);
    return this.#writer.finish();
  }

  #bucket(name: string, entries: readonly (readonly [key: string | Uint8Array, value: Uint8Array])[]): void {
    const bucket = this.#writer.bucket(name);
    const sorted = entries
      .map(([key, value]) => [typeof key === "string" ? bytes(key) : key, value] as const)
      .toSorted(([a], [b]) => Buffer.compare(a, b));
    for (const [key, value] of sorted) bucket.put(key, value);
  }
}

function bytes(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}
