import {
  applyV2,
  readRecord,
  treeRecords,
  V2Error,
  type V2Records,
  V2Store,
  type V2Tree,
} from "@keelson/etcd-v2/store";
import { asV2, confChangeOf, type Entry } from "@keelson/raft";
import type { MemberId } from "@keelson/types";
import { type Fields, readFields } from "./fields.ts";
import { decodeMember, memberKey, type UpstreamMember } from "./schema.ts";

/*
 * Upstream's v2 store (server/etcdserver/api/membership/storev2.go, api/v2auth):
 *
 *   /0/members/ID/raftAttributes   {"peerURLs", "isLearner"}
 *   /0/members/ID/attributes       {"name", "clientURLs"}, once the member has started
 *   /0/removed_members/ID
 *   /0/version                     "3.5.0"
 *   /1/…                           the keys of clients
 *   /2/enabled                     "true" if v2 authentication is on
 */
const KEYS = "/1";
const VERSION = "/0/version";

// Fields of InternalRaftRequest.
const VERSION_SET = 1300;
const ATTRIBUTES_SET = 1301;

const V2_METHODS = new Set(["GET", "QGET", "POST", "PUT", "DELETE", "SYNC"]);
const NO_BACKEND = { get: () => undefined, put: () => {}, delete: () => {} };
const decoder = new TextDecoder();

const textOf = (fields: Fields, field: number): string => decoder.decode(fields.bytes(field));
const memberPath = (id: MemberId): string => `/0/members/${id.toString(16)}`;

function requestOf(data: Uint8Array): Fields | undefined {
  try {
    return readFields(data, "a request");
  } catch {
    return undefined;
  }
}

/** Reports whether an entry is a request of the v2 store. Members of etcd 3.5 use such requests to publish their addresses. */
export function isV2Request(data: Uint8Array): boolean {
  const request = requestOf(data);
  return request !== undefined && V2_METHODS.has(textOf(request, 2));
}

/** Reports whether {@link V2Replay} needs an entry. */
export function changesV2Store({ type, data }: Entry): boolean {
  if (type !== "EntryNormal" || isV2Request(data)) return true;
  const request = requestOf(data);
  return (request?.bytes(VERSION_SET) ?? request?.bytes(ATTRIBUTES_SET)) !== undefined;
}

/**
 * Rebuilds the v2 store of an upstream member from its log, as the member does at its start. Up to etcd 3.5 this store has the true list of
 * members: the bucket `members` of the database misses some changes.
 *
 * Writes about members count in the store's index, on which the conditions of later requests depend, so each is repeated exactly. Times in the
 * store are microseconds: with milliseconds a key could expire one SYNC request earlier than it did.
 */
export class V2Replay {
  readonly #store: V2Store;
  readonly #learnersMax: number;

  /** @param learnersMax number of learners beyond which the source refuses to add one */
  constructor(tree: V2Tree, learnersMax: number) {
    const records: V2Records = { nodes: [], events: [] };
    for (const [key, value] of treeRecords(tree)) readRecord(records, key, value);
    this.#store = new V2Store(NO_BACKEND, records);
    this.#learnersMax = learnersMax;
  }

  /** Returns the members, ordered by id. One that has never started has no name. */
  members(): UpstreamMember[] {
    return (this.#get("/0/members")?.nodes ?? []).map(({ key }) => {
      const [raft, published] = ["raftAttributes", "attributes"].map(
        (name) => JSON.parse(this.#get(`${key}/${name}`)?.value ?? "{}") as object,
      );
      const id = key.slice(key.lastIndexOf("/") + 1);
      return decodeMember(Buffer.from(id), Buffer.from(JSON.stringify({ ...raft, ...published })));
    });
  }

  /** Returns the keys of clients, with times in milliseconds. */
  keys(): V2Tree {
    const entries = [...this.#store.entries()]
      .filter(({ path }) => path.startsWith(`${KEYS}/`))
      .map((entry) => ({
        ...entry,
        path: entry.path.slice(KEYS.length),
        expiresMs: entry.expiresMs === undefined ? undefined : Math.ceil(entry.expiresMs / 1000),
      }));
    return { index: this.#store.index, entries };
  }

  get hasAuth(): boolean {
    return this.#get("/2/enabled")?.value === "true";
  }

  /** Adds a member that the source has stored elsewhere. */
  addMember(member: UpstreamMember): void {
    this.#setRaftAttributes(member);
    this.#publish(member.id, JSON.stringify({ name: member.name }));
  }

  apply(entry: Entry): void {
    if (entry.type !== "EntryNormal") return this.#changeMembers(entry);
    const request = requestOf(entry.data);
    if (request === undefined) return;
    const [version, attributes] = [request.bytes(VERSION_SET), request.bytes(ATTRIBUTES_SET)];
    if (version !== undefined) this.#set(VERSION, textOf(readFields(version, "a version"), 1));
    else if (attributes !== undefined) {
      const fields = readFields(attributes, "the attributes of a member");
      const name = textOf(readFields(fields.bytes(2) ?? new Uint8Array(0), "the attributes of a member"), 1);
      this.#publish(fields.number(1), JSON.stringify({ name }));
    } else this.#applyRequest(request);
  }

  /** Applies an etcdserverpb.Request (server/etcdserver/apply_v2.go). */
  #applyRequest(fields: Fields): void {
    const [method, path, value] = [textOf(fields, 2), textOf(fields, 3), textOf(fields, 4)];
    const publisher = /^\/0\/members\/([0-9a-f]+)\/attributes$/.exec(path)?.[1];
    if (method === "PUT" && publisher !== undefined) return this.#publish(BigInt(`0x${publisher}`), value);
    if (!["POST", "PUT", "DELETE", "SYNC"].includes(method) || (path === KEYS && method !== "POST")) return;
    const prevExist = fields.has(8) ? fields.number(8) === 1n : undefined;
    // Since 3.5, a directory cannot be updated.
    const isUpdate = method === "PUT" && prevExist === true;
    if (isUpdate && this.#get(path)?.dir === true && this.#get(VERSION)?.value?.startsWith("3.5") === true) return;
    const expiresNs = fields.number(9);
    applyV2(this.#store, {
      $typeName: "v2storepb.Request",
      method,
      path,
      value,
      dir: fields.number(5) === 1n,
      prevValue: textOf(fields, 6),
      prevIndex: fields.number(7),
      prevExist,
      ...(expiresNs === 0n ? {} : { expiresMs: expiresNs / 1000n }),
      recursive: fields.number(12) === 1n,
      nowMs: fields.number(15) / 1000n,
      refresh: fields.number(17) === 1n,
    });
  }

  /** Applies a change of the configuration, unless upstream refused it (`RaftCluster.ValidateConfigurationChange`). */
  #changeMembers(entry: Entry): void {
    const change = confChangeOf(entry);
    const single = change === undefined ? undefined : asV2(change).changes[0];
    if (change === undefined || single === undefined) return;
    const { type, nodeId: id } = single;
    const removed = `/0/removed_members/${id.toString(16)}`;
    if (this.#get(removed) !== undefined) return;
    const members = this.members();
    const old = members.find((member) => member.id === id);
    if (type === "ConfChangeRemoveNode") {
      if (old === undefined) return;
      this.#store.delete(memberPath(id), true, true, 0);
      return this.#set(removed, "");
    }
    if ((JSON.parse(decoder.decode(change.context)) as { isPromote?: boolean }).isPromote === true) {
      if (old?.isLearner === true) this.#setRaftAttributes({ ...old, isLearner: false });
      return;
    }
    const next = decodeMember(memberKey(id), change.context);
    if (members.some((other) => other !== old && other.peerUrls.some((url) => next.peerUrls.includes(url)))) return;
    const hasRoom = !next.isLearner || members.filter((member) => member.isLearner).length < this.#learnersMax;
    if (type === "ConfChangeUpdateNode" ? old !== undefined : old === undefined && hasRoom)
      this.#setRaftAttributes(next);
  }

  #setRaftAttributes({ id, peerUrls, isLearner }: UpstreamMember): void {
    this.#set(`${memberPath(id)}/raftAttributes`, JSON.stringify({ peerURLs: peerUrls, isLearner }));
  }

  #publish(id: MemberId, attributes: string): void {
    if (this.#get(memberPath(id)) !== undefined) this.#set(`${memberPath(id)}/attributes`, attributes);
  }

  #set(path: string, value: string): void {
    this.#store.set(path, false, { value, expiresMs: undefined, refresh: false, nowMs: 0 });
  }

  #get(path: string) {
    try {
      return this.#store.get(path, false, 0).node;
    } catch (error) {
      if (error instanceof V2Error) return undefined;
      throw error;
    }
  }
}
