import { type BboltLayout } from "@keelson/bbolt";
import { type UpstreamAlarm, UpstreamEncoder, type UpstreamMember } from "@keelson/etcd-stock";
import { UpstreamTranscoder } from "@keelson/mvcc";
import { type ConfState, decodeConfState, EMPTY_CONF_STATE } from "@keelson/raft";
import type { KvEntry } from "@keelson/storage";
import { CHECKSUM_BYTES, type FrozenEntries } from "@keelson/storage/frozen";
import type { MemberId } from "@keelson/types";
import { GENERATION_BYTES, idOfKey, KIND } from "../core/keys.ts";
import { decodeLease, decodeMember, decodePosition, type LogPosition } from "../core/records.ts";
import { AuthRecords } from "./auth-records.ts";

/**
 * Encodes the records of a generation of the applied state, in order, as a database of upstream etcd. Keys and leases are encoded as they
 * come, the few other records at the end.
 */
export class StateEncoder {
  readonly #out: UpstreamEncoder;
  readonly #isWritten: boolean;
  readonly #members: UpstreamMember[] = [];
  readonly #removed: MemberId[] = [];
  readonly #alarms: UpstreamAlarm[] = [];
  readonly #auth = new AuthRecords();
  #applied: LogPosition = { index: 0, term: 0 };
  #confState: ConfState = EMPTY_CONF_STATE;
  #clusterVersion = "";
  readonly #mvcc = new UpstreamTranscoder();
  #key = new Uint8Array(0);

  /** @param emit receives the pages after the head of the file; without it pages are only counted, and records are not verified */
  constructor(emit?: (page: Buffer) => void) {
    this.#out = new UpstreamEncoder(emit);
    this.#isWritten = emit !== undefined;
  }

  feed(chunk: readonly KvEntry[]): void {
    for (const [stored, value] of chunk) {
      if (stored[GENERATION_BYTES] === KIND.mvcc) this.#change(stored, stored.length, value, 0, value.length);
      else this.#record(stored.subarray(GENERATION_BYTES), value);
    }
  }

  /** Index of the last log entry that the records include. */
  get appliedIndex(): number {
    return this.#applied.index;
  }

  /** Encodes all entries that were read from a store's files. @throws StoreCorruptError */
  feedFrozen(entries: FrozenEntries): void {
    while (entries.next()) {
      const { key, keyBytes } = entries;
      if (this.#isWritten) entries.verify();
      if (key[GENERATION_BYTES] === KIND.mvcc) {
        const { bytes, valueAt, valueEnd } = entries.source;
        this.#change(key, keyBytes, bytes, valueAt + CHECKSUM_BYTES, valueEnd);
      } else this.#record(key.slice(GENERATION_BYTES, keyBytes), entries.value(false).slice());
    }
  }

  /** Encodes the change whose record is `bytes[from, end)`. */
  #change(stored: Uint8Array, storedBytes: number, bytes: Uint8Array, from: number, end: number): void {
    const key = this.#keyOf(stored, storedBytes);
    if (this.#mvcc.read(key, bytes, this.#isWritten, from, end)) this.#out.transcoded(this.#mvcc);
  }

  /** Returns a key without its generation, in bytes that the next one takes: a view of each would cost more than the copy. */
  #keyOf(stored: Uint8Array, storedBytes: number): Uint8Array {
    const length = storedBytes - GENERATION_BYTES;
    if (this.#key.length !== length) this.#key = new Uint8Array(length);
    const key = this.#key;
    for (let i = 0; i < length; i++) key[i] = stored[GENERATION_BYTES + i] as number;
    return key;
  }

  finish(): BboltLayout {
    return this.#out.finish({
      applied: this.#applied,
      confState: this.#confState,
      compaction: this.#mvcc.compaction,
      clusterVersion: this.#clusterVersion,
      members: this.#members,
      removedMembers: this.#removed,
      alarms: this.#alarms,
      auth: this.#auth.toUpstream(),
    });
  }

  #record(key: Uint8Array, value: Uint8Array): void {
    const kind = key[0] ?? -1;
    if (kind === KIND.applied) this.#applied = decodePosition(value, "the applied position");
    else if (kind === KIND.confState) this.#confState = decodeConfState(value);
    else if (kind === KIND.member) this.#members.push(decodeMember(value));
    else if (kind === KIND.removedMember) this.#removed.push(idOfKey(key));
    else if (kind === KIND.clusterVersion) this.#clusterVersion = new TextDecoder().decode(value);
    else if (kind === KIND.lease) this.#out.lease(decodeLease(idOfKey(key), value));
    else if (kind === KIND.v2) this.#out.v2Record(key, value);
    else if (kind === KIND.alarm) this.#alarms.push({ memberId: idOfKey(key), alarm: key[9] ?? 0 });
    else this.#auth.read(key, value);
  }
}
