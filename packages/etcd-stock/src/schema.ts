import { decodeUpstreamKey, encodeUpstreamKey } from "@keelson/mvcc";
import type { ConfState } from "@keelson/raft";
import type { LeaseId, MemberId, Revision } from "@keelson/types";
import { UpstreamDataError } from "./errors.ts";
import { readFields, writeNumbers } from "./fields.ts";

/*
 * Buckets of upstream's database (server/storage/schema, server/lease/leasepb):
 *
 *   key              revision → KeyValue, see @keelson/mvcc
 *   meta             consistent_index, term: u64 BE; confState: JSON; scheduledCompactRev, finishedCompactRev: a revision key
 *   lease            id: i64 BE → leasepb.Lease{ID, TTL, RemainingTTL}
 *   alarm            AlarmMember{memberID, alarm} → empty
 *   cluster          clusterVersion → "3.5.0"; downgrade → JSON
 *   members          id in hex → JSON; members_removed: id in hex → "removed"
 *   auth             authEnabled: one byte; authRevision: u64 BE; authUsers, authRoles: name → authpb.User, authpb.Role
 *
 * Snapshots of Keelson with v2 keys have one more bucket, which upstream ignores:
 *
 *   keelson_v2       n: u64 BE → the key (n even) and the value (n odd) of a record of the v2 store; consistent_index: as in meta
 */

/** Names of all buckets of upstream's database, sorted. */
export const BUCKETS = [
  "alarm",
  "auth",
  "authRoles",
  "authUsers",
  "cluster",
  "key",
  "lease",
  "members",
  "members_removed",
  "meta",
] as const;

/** Bucket with the records of the v2 store. */
export const V2_BUCKET = "keelson_v2";

/** One of {@link BUCKETS}. */
export type BucketName = (typeof BUCKETS)[number];

/** Stored lease. `remainingS` is 0 if the remaining time was never checkpointed. */
export interface UpstreamLease {
  readonly id: LeaseId;
  readonly ttlS: number;
  readonly remainingS: number;
}

/** Active alarm of a member. */
export interface UpstreamAlarm {
  readonly memberId: MemberId;
  /** 1 NOSPACE, 2 CORRUPT. */
  readonly alarm: number;
}

/** Stored member of the cluster. */
export interface UpstreamMember {
  readonly id: MemberId;
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
}

/** Authentication state. Users and roles are pairs of a name and upstream's encoding. */
export interface UpstreamAuth {
  readonly enabled: boolean;
  readonly revision: bigint;
  readonly users: readonly (readonly [name: Uint8Array, user: Uint8Array])[];
  readonly roles: readonly (readonly [name: Uint8Array, role: Uint8Array])[];
}

const text = new TextDecoder();

/** Encodes a 64-bit integer, big-endian. */
export function u64(n: number | bigint): Uint8Array {
  const out = new Uint8Array(8);
  new DataView(out.buffer).setBigUint64(0, BigInt.asUintN(64, BigInt(n)));
  return out;
}

/** Decodes a 64-bit integer, big-endian. @throws UpstreamDataError */
export function readU64(bytes: Uint8Array, what: string): bigint {
  if (bytes.length !== 8) throw new UpstreamDataError(`${what} has ${bytes.length} bytes instead of 8`, { what });
  return new DataView(bytes.buffer, bytes.byteOffset, 8).getBigUint64(0);
}

/** Encodes a lease as `leasepb.Lease`. */
export function encodeLease({ id, ttlS, remainingS }: UpstreamLease): Uint8Array {
  return writeNumbers([
    [1, id],
    [2, BigInt(ttlS)],
    [3, BigInt(remainingS)],
  ]);
}

/** Decodes a `leasepb.Lease`. @throws UpstreamDataError */
export function decodeLease(bytes: Uint8Array): UpstreamLease {
  const fields = readFields(bytes, "a lease");
  return {
    id: BigInt.asIntN(64, fields.number(1)),
    ttlS: Number(fields.number(2)),
    remainingS: Number(fields.number(3)),
  };
}

/** Encodes an alarm as a key of the bucket `alarm`, whose values are empty. */
export function encodeAlarm({ memberId, alarm }: UpstreamAlarm): Uint8Array {
  return writeNumbers([
    [1, memberId],
    [2, BigInt(alarm)],
  ]);
}

/** Decodes a key of the bucket `alarm`. @throws UpstreamDataError */
export function decodeAlarm(key: Uint8Array): UpstreamAlarm {
  const fields = readFields(key, "an alarm");
  return { memberId: fields.number(1), alarm: Number(fields.number(2)) };
}

/** Returns the key of a member: its id in hexadecimal, without leading zeros. */
export function memberKey(id: MemberId): Uint8Array {
  return new TextEncoder().encode(id.toString(16));
}

/** Encodes a member as upstream's JSON. */
export function encodeMember(m: UpstreamMember): Uint8Array {
  // JSON.stringify cannot write 64-bit integers.
  const rest = {
    peerURLs: m.peerUrls,
    ...(m.isLearner ? { isLearner: true } : {}),
    name: m.name,
    clientURLs: m.clientUrls,
  };
  return new TextEncoder().encode(`{"id":${m.id},${JSON.stringify(rest).slice(1)}`);
}

/** Decodes an entry of the bucket `members`. @throws UpstreamDataError */
export function decodeMember(key: Uint8Array, value: Uint8Array): UpstreamMember {
  try {
    const raw = JSON.parse(text.decode(value)) as Record<string, unknown>;
    const list = (field: string) => (Array.isArray(raw[field]) ? raw[field].map(String) : []);
    return {
      id: BigInt(`0x${text.decode(key)}`),
      name: typeof raw["name"] === "string" ? raw["name"] : "",
      peerUrls: list("peerURLs"),
      clientUrls: list("clientURLs"),
      isLearner: raw["isLearner"] === true,
    };
  } catch (cause) {
    throw new UpstreamDataError(
      "a record of the bucket members cannot be decoded",
      { key: text.decode(key) },
      { cause },
    );
  }
}

/** Encodes a raftpb.ConfState like Go's encoding/json. */
export function encodeConfState(state: ConfState): Uint8Array {
  const lists = [
    ["voters", state.voters],
    ["learners", state.learners],
    ["voters_outgoing", state.votersOutgoing],
    ["learners_next", state.learnersNext],
  ] as const;
  const parts = lists.flatMap(([name, ids]) => (ids.length === 0 ? [] : [`"${name}":[${ids.join(",")}]`]));
  return new TextEncoder().encode(`{${[...parts, `"auto_leave":${state.autoLeave}`].join(",")}}`);
}

/** Encodes a compact revision, which is stored as a revision key. */
export const encodeCompactRevision = (revision: Revision): Uint8Array => encodeUpstreamKey(revision, 0);
/** Decodes a compact revision. */
export const decodeCompactRevision = (bytes: Uint8Array): Revision => decodeUpstreamKey(bytes).main;
