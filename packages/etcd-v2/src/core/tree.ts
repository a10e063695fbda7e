import { V2Node } from "./node.ts";
import { encodeEvent, encodeNode, eventKey, nodeKey } from "./records.ts";

/** A file or directory, detached from its store. */
export interface V2Entry {
  readonly path: string;
  /** Undefined in a directory. */
  readonly value: string | undefined;
  readonly createdIndex: number;
  readonly modifiedIndex: number;
  readonly expiresMs: number | undefined;
}

/** The content of a v2 store without its history. */
export interface V2Tree {
  /** Index of the last change. */
  readonly index: number;
  /** All nodes except the root, each directory before its content. */
  readonly entries: readonly V2Entry[];
}

/** Hidden, so that no watcher of a directory receives its event. */
const MARKER = "/_etcd/imported";

/**
 * Returns the records of a store with the content of a tree. A store takes its index from its last event, so the history has one, at
 * `tree.index`. A watch from an earlier index fails with error 401, after which clients read the keys again.
 */
export function treeRecords({ index, entries }: V2Tree): (readonly [key: Uint8Array, value: Uint8Array])[] {
  const nodes = entries.map(({ path, value, createdIndex, modifiedIndex, expiresMs }) => {
    const node = new V2Node(path, undefined, value === undefined, createdIndex);
    Object.assign(node, { value: value ?? "", modifiedIndex, expiresMs });
    return [nodeKey(path), encodeNode(node)] as const;
  });
  const event = encodeEvent({ action: "delete", node: { key: MARKER, modifiedIndex: index, createdIndex: index } });
  return [...nodes, [eventKey(index), event]];
}
