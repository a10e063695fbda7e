import { type BboltBucket, type BboltLeaf, BboltReader, FileSource, type LeafRange } from "@keelson/bbolt";
import { decodeUpstreamRecord, type UpstreamRecord } from "@keelson/mvcc";
import type { Revision } from "@keelson/types";
import { UpstreamDataError } from "./errors.ts";
import {
  type BucketName,
  decodeAlarm,
  decodeCompactRevision,
  decodeLease,
  decodeMember,
  readU64,
  type UpstreamAlarm,
  type UpstreamAuth,
  type UpstreamLease,
  type UpstreamMember,
  u64,
  V2_BUCKET,
} from "./schema.ts";
import { databaseBytes } from "./trailer.ts";

/** Reads a database of upstream etcd (`member/snap/db` or a snapshot). Each call reads the file again. */
export class UpstreamDatabase implements Disposable {
  readonly path: string;
  /** Size of the database in bytes, without the checksum of a snapshot. */
  readonly size: number;
  readonly #file: FileSource;
  readonly #reader: BboltReader;
  readonly #buckets = new Map<string, BboltBucket>();

  /** @throws BboltError @throws UpstreamDataError the file is a bbolt database of another program */
  constructor(path: string) {
    this.path = path;
    this.#file = new FileSource(path, databaseBytes(path));
    this.size = this.#file.size;
    try {
      this.#reader = new BboltReader(this.#file);
      for (const { key, bucket } of this.#reader.root.entries()) {
        if (bucket !== undefined) this.#buckets.set(Buffer.from(key).toString("utf8"), bucket);
      }
      if (!this.#buckets.has("key"))
        throw new UpstreamDataError(`${path} is a bbolt database, but not an etcd's: it has no bucket "key"`, { path });
    } catch (error) {
      this.#file[Symbol.dispose]();
      throw error;
    }
  }

  [Symbol.dispose](): void {
    this.#file[Symbol.dispose]();
  }

  /** Returns the buckets, ordered by name. */
  buckets(): ReadonlyMap<string, BboltBucket> {
    return this.#buckets;
  }

  /** Total size of the pages in use, which upstream reports as the size of the database. */
  get pageBytes(): number {
    const { pages, pageBytes } = this.#reader.meta;
    return pages * pageBytes;
  }

  /** Iterates over all changes that were not compacted, in revision order. */
  *records(): Generator<UpstreamRecord> {
    for (const { key, value } of this.#entries("key")) yield decodeUpstreamRecord(key, value);
  }

  /**
   * Iterates over the pages that contain the {@link records}. A page is valid only until the next one is read.
   *
   * @param range selects the pages that may contain certain revisions
   */
  *recordPages(range?: LeafRange): Generator<BboltLeaf> {
    const bucket = this.#buckets.get("key");
    if (bucket !== undefined) yield* bucket.leaves(range);
  }

  /** Log position of the last applied entry; zeros if the database has none. */
  get applied(): { readonly index: number; readonly term: number } {
    const meta = this.#all("meta");
    const read = (name: string) => {
      const bytes = meta.get(name);
      return bytes === undefined ? 0 : Number(readU64(bytes, `${name} of the bucket meta`));
    };
    return { index: read("consistent_index"), term: read("term") };
  }

  /**
   * Revision of the last compaction, or 0. `done` means that all compacted revisions have been deleted.
   */
  get compaction(): { readonly revision: Revision; readonly done: boolean } {
    const meta = this.#all("meta");
    const read = (name: string) => {
      const bytes = meta.get(name);
      return bytes === undefined ? 0 : decodeCompactRevision(bytes);
    };
    const [scheduled, finished] = [read("scheduledCompactRev"), read("finishedCompactRev")];
    return { revision: Math.max(scheduled, finished), done: scheduled <= finished };
  }

  /** Version of the storage format, such as `3.6.0`. It is empty before 3.5; 3.5 itself is recognized by the stored term. */
  get storageVersion(): string {
    const written = new TextDecoder().decode(this.#all("meta").get("storageVersion"));
    return written === "" && this.applied.term > 0 ? "3.5.0" : written;
  }

  /** Version on which the members had agreed, such as `3.5.0`; empty before that. */
  get clusterVersion(): string {
    return new TextDecoder().decode(this.#all("cluster").get("clusterVersion"));
  }

  *leases(): Generator<UpstreamLease> {
    for (const { value } of this.#entries("lease")) yield decodeLease(value);
  }

  alarms(): UpstreamAlarm[] {
    return [...this.#entries("alarm")].map(({ key }) => decodeAlarm(key));
  }

  members(): UpstreamMember[] {
    return [...this.#entries("members")].map(({ key, value }) => decodeMember(key, value));
  }

  /**
   * Returns the records of the v2 store in a snapshot of Keelson. An upstream cluster that was restored from one keeps the bucket and never
   * changes it, so its snapshots have none.
   */
  v2Records(): (readonly [key: Uint8Array, value: Uint8Array])[] {
    const values = [...(this.#buckets.get(V2_BUCKET)?.entries() ?? [])].map(({ value }) => value);
    if (Buffer.compare(values.pop() ?? new Uint8Array(0), u64(this.applied.index)) !== 0) return [];
    return values.flatMap((key, i) => (i % 2 === 0 ? [[key, values[i + 1] as Uint8Array] as const] : []));
  }

  auth(): UpstreamAuth {
    const auth = this.#all("auth");
    const revision = auth.get("authRevision");
    const pairs = (bucket: BucketName) => [...this.#entries(bucket)].map(({ key, value }) => [key, value] as const);
    return {
      enabled: auth.get("authEnabled")?.[0] === 1,
      revision: revision === undefined ? 0n : readU64(revision, "authRevision of the bucket auth"),
      users: pairs("authUsers"),
      roles: pairs("authRoles"),
    };
  }

  *#entries(name: BucketName) {
    const bucket = this.#buckets.get(name);
    if (bucket !== undefined) yield* bucket.entries();
  }

  /** Returns a small bucket as a map. */
  #all(name: BucketName): Map<string, Uint8Array> {
    return new Map([...this.#entries(name)].map(({ key, value }) => [Buffer.from(key).toString("utf8"), value]));
  }
}
