import type { MvccBackend } from "@keelson/mvcc";
import { V2DataError, V2Error } from "./errors.ts";
import type { V2Action, V2Change, V2Event, V2NodeView } from "./events.ts";
import { ExpiryQueue } from "./expiry-queue.ts";
import { V2History } from "./history.ts";
import { V2Node } from "./node.ts";
import { childPath, namesOf } from "./paths.ts";
import { encodeEvent, encodeNode, eventKey, nodeKey, type V2Records } from "./records.ts";
import { V2Stats } from "./stats.ts";
import type { V2Entry } from "./tree.ts";

/** Index of a new store, as in upstream, whose members write records about themselves first. Clients treat 0 as unset. */
export const FIRST_INDEX = 3;

/** The parameters of a write, except its path. */
export interface V2Write {
  readonly value: string;
  readonly expiresMs: number | undefined;
  /** Whether to renew the TTL only: keeps the value and does not notify watchers. */
  readonly refresh: boolean;
  readonly nowMs: number;
}

/** The condition of a compare-and-swap or compare-and-delete. */
export interface V2Condition {
  /** Expected value; empty for any. */
  readonly prevValue: string;
  /** Expected index of the last change; 0 for any. */
  readonly prevIndex: bigint;
}

/** The store as the API reads it. */
export type V2View = Pick<V2Store, "get" | "index" | "stats"> & { readonly history: Pick<V2History, "since"> };

/**
 * The tree of the v2 API (upstream: server/etcdserver/api/v2store). Only log entries change it, and the results depend on these alone. Each
 * change is written to the `backend`. Paths must be normalized. Methods that throw {@link V2Error} change nothing.
 */
export class V2Store {
  readonly stats = new V2Stats();
  readonly history: V2History;
  readonly #backend: MvccBackend;
  readonly #root = new V2Node("/", undefined, true, 0);
  readonly #expiring = new ExpiryQueue();

  /** @throws V2DataError if the records do not form a tree */
  constructor(backend: MvccBackend, records: V2Records) {
    this.#backend = backend;
    this.history = new V2History(FIRST_INDEX, records.events);
    for (const [path, { value, createdIndex, modifiedIndex, expiresMs }] of records.nodes) {
      const parent = this.#nodeAt(path.slice(0, path.lastIndexOf("/")));
      if (parent?.children === undefined) {
        throw new V2DataError(`the directory of v2 key ${path} is missing: restore the data directory`, { path });
      }
      const node = new V2Node(path, parent, value === undefined, Number(createdIndex));
      node.value = value ?? "";
      node.modifiedIndex = Number(modifiedIndex);
      node.expiresMs = expiresMs === undefined ? undefined : Number(expiresMs);
      parent.children.set(node.name, node);
      this.#expiring.update(node);
    }
  }

  /** Index of the last change. */
  get index(): number {
    return this.history.index;
  }

  /** Time of the next expiry in milliseconds since 1970. */
  get nextExpiryMs(): number | undefined {
    return this.#expiring.first?.expiresMs;
  }

  get(path: string, recursive: boolean, nowMs: number): V2Event {
    if (recursive) this.stats.recursiveGets++;
    return this.stats.count("gets", () => ({ action: "get", node: this.#find(path).tree(nowMs, recursive) }));
  }

  /** Iterates over all nodes below a directory, hidden ones included. */
  *entries(directory = this.#root): Generator<V2Entry> {
    for (const node of directory.children?.values() ?? []) {
      const { path, createdIndex, modifiedIndex, expiresMs } = node;
      yield { path, value: node.isDir ? undefined : node.value, createdIndex, modifiedIndex, expiresMs };
      yield* this.entries(node);
    }
  }

  /** Creates a file or directory, or replaces a file. */
  set(path: string, dir: boolean, write: V2Write): V2Change {
    return this.stats.count("sets", () => {
      const old = this.#find(path, !write.refresh);
      const value = write.refresh && old !== undefined ? old.value : write.value;
      return this.#place("set", path, dir, { ...write, value });
    });
  }

  create(path: string, dir: boolean, write: V2Write): V2Change {
    return this.stats.count("create", () => this.#place("create", path, dir, write));
  }

  /** Creates a file or directory with a name that sorts after all names created in this way before. */
  createInOrder(directory: string, dir: boolean, write: V2Write): V2Change {
    const name = String(this.index + 1).padStart(20, "0");
    return this.create(childPath(directory, name), dir, write);
  }

  /** Changes the value and TTL of a file, or the TTL of a directory. */
  update(path: string, write: V2Write): V2Change {
    return this.stats.count("update", () => {
      const node = this.#writable(path);
      if (node.isDir && write.value !== "") throw this.#refusal(102, path);
      return this.#rewrite("update", node, write);
    });
  }

  compareAndSwap(path: string, condition: V2Condition, write: V2Write): V2Change {
    return this.stats.count("compareAndSwap", () => {
      const node = this.#writable(path);
      this.#check(node, condition);
      return this.#rewrite("compareAndSwap", node, write);
    });
  }

  /** Deletes a file, with `dir` also an empty directory, with `recursive` any directory. */
  delete(path: string, dir: boolean, recursive: boolean, nowMs: number): V2Change {
    return this.stats.count("delete", () => {
      const node = this.#writable(path);
      if (node.isDir && !dir && !recursive) throw this.#refusal(102, path);
      if (node.children !== undefined && node.children.size > 0 && !recursive) throw this.#refusal(108, path);
      return this.#remove("delete", node, nowMs);
    });
  }

  compareAndDelete(path: string, condition: V2Condition, nowMs: number): V2Change {
    return this.stats.count("compareAndDelete", () => {
      const node = this.#find(path);
      // As upstream, the root results in the error for a directory, without a path.
      if (path === "/") throw this.#refusal(102, "");
      this.#check(node, condition);
      return this.#remove("compareAndDelete", node, nowMs);
    });
  }

  /** Deletes up to `limit` nodes that have expired by `nowMs`, with their content, ordered by expiry. */
  expire(nowMs: number, limit: number): V2Change[] {
    const changes: V2Change[] = [];
    for (let node = this.#expiring.first; node !== undefined; node = this.#expiring.first) {
      if ((node.expiresMs ?? 0) > nowMs || changes.length === limit) break;
      changes.push(this.#remove("expire", node, nowMs));
      this.stats.counts.expireCount++;
    }
    return changes;
  }

  #place(action: V2Action, path: string, dir: boolean, { value, expiresMs, refresh, nowMs }: V2Write): V2Change {
    const names = namesOf(path);
    const name = names.pop();
    if (name === undefined) throw this.#refusal(107, "/");
    const index = this.index + 1;
    const parent = this.#directory(names, index);
    const old = parent.children?.get(name);
    if (old !== undefined && action === "create") throw this.#refusal(105, path);
    if (old?.isDir === true) throw this.#refusal(102, path);
    if (old !== undefined) this.#expiring.remove(old);
    const node = new V2Node(path, parent, dir, index);
    node.value = dir ? "" : value;
    node.expiresMs = expiresMs;
    parent.children?.set(name, node);
    this.#expiring.update(node);
    this.#save(node);
    return this.#happened(action, node.view(nowMs), old?.view(nowMs), refresh);
  }

  /** Returns a directory, and creates it and its parents if they do not exist. */
  #directory(names: readonly string[], index: number): V2Node {
    let at = this.#root;
    for (const name of names) {
      let next = at.children?.get(name);
      if (next === undefined) {
        next = new V2Node(childPath(at.path, name), at, true, index);
        at.children?.set(name, next);
        this.#save(next);
      }
      // No directory was created before this one, since an existing node has existing parents. So nothing has changed when this throws.
      if (!next.isDir) throw this.#refusal(104, next.path);
      at = next;
    }
    return at;
  }

  #rewrite(action: V2Action, node: V2Node, { value, expiresMs, refresh, nowMs }: V2Write): V2Change {
    const before = node.view(nowMs);
    const index = this.index + 1;
    if (!node.isDir) {
      if (!refresh) node.value = value;
      node.modifiedIndex = index;
    }
    node.expiresMs = expiresMs;
    this.#expiring.update(node);
    this.#save(node);
    return this.#happened(action, { ...node.view(nowMs), modifiedIndex: index }, before, refresh);
  }

  #remove(action: V2Action, node: V2Node, nowMs: number): V2Change {
    const { path: key, isDir, createdIndex } = node;
    const removed: string[] = [];
    const before = node.view(nowMs);
    node.parent?.children?.delete(node.name);
    this.#forget(node, removed);
    const view = { key, ...(isDir ? { dir: true } : {}), modifiedIndex: this.index + 1, createdIndex };
    return this.#happened(action, view, before, false, removed);
  }

  #forget(node: V2Node, removed: string[]): void {
    for (const child of node.children?.values() ?? []) this.#forget(child, removed);
    this.#expiring.remove(node);
    this.#backend.delete(nodeKey(node.path));
    removed.push(node.path);
  }

  #happened(
    action: V2Action,
    node: V2NodeView,
    prevNode: V2NodeView | undefined,
    refresh: boolean,
    removed: readonly string[] = [],
  ): V2Change {
    const event: V2Event = { action, node, ...(prevNode && { prevNode }), ...(refresh && { refresh }) };
    this.#backend.put(eventKey(node.modifiedIndex), encodeEvent(event));
    for (const index of this.history.add(event)) this.#backend.delete(eventKey(index));
    return { event, removed };
  }

  #save(node: V2Node): void {
    this.#backend.put(nodeKey(node.path), encodeNode(node));
  }

  #check(node: V2Node, { prevValue, prevIndex }: V2Condition): void {
    if (node.isDir) throw this.#refusal(102, node.path);
    const differences: string[] = [];
    if (prevValue !== "" && prevValue !== node.value) differences.push(`[${prevValue} != ${node.value}]`);
    if (prevIndex !== 0n && prevIndex !== BigInt(node.modifiedIndex)) {
      differences.push(`[${prevIndex} != ${node.modifiedIndex}]`);
    }
    if (differences.length > 0) throw this.#refusal(101, differences.join(" "));
  }

  /** Returns an existing node that is not the root. */
  #writable(path: string): V2Node {
    if (path === "/") throw this.#refusal(107, "/");
    return this.#find(path);
  }

  #find(path: string): V2Node;
  #find(path: string, mayBeMissing: boolean): V2Node | undefined;
  #find(path: string, mayBeMissing = false): V2Node | undefined {
    let at = this.#root;
    for (const name of namesOf(path)) {
      if (at.children === undefined) throw this.#refusal(104, at.path);
      const next = at.children.get(name);
      if (next === undefined) {
        if (mayBeMissing) return undefined;
        throw this.#refusal(100, childPath(at.path, name));
      }
      at = next;
    }
    return at;
  }

  #nodeAt(path: string): V2Node | undefined {
    let at: V2Node | undefined = this.#root;
    for (const name of namesOf(path === "" ? "/" : path)) at = at?.children?.get(name);
    return at;
  }

  #refusal(code: ConstructorParameters<typeof V2Error>[0], subject: string): V2Error {
    return new V2Error(code, subject, this.index);
  }
}
