import { isBelow, isHiddenFrom } from "./paths.ts";

export type V2Action =
  "get" | "create" | "set" | "update" | "delete" | "compareAndSwap" | "compareAndDelete" | "expire";

/** A node in a response. */
export interface V2NodeView {
  readonly key: string;
  /** Present in files, except deleted ones. */
  readonly value?: string;
  readonly dir?: boolean;
  /** Milliseconds since 1970. */
  readonly expiresMs?: number;
  /** Whole seconds left, rounded up. */
  readonly ttlS?: number;
  /** Content of a directory, if it was requested. */
  readonly nodes?: readonly V2NodeView[];
  readonly modifiedIndex: number;
  readonly createdIndex: number;
}

/** The response to a request, which watchers receive, too. */
export interface V2Event {
  readonly action: V2Action;
  readonly node: V2NodeView;
  readonly prevNode?: V2NodeView;
  /** Whether only a TTL was renewed. Watchers do not receive such events. */
  readonly refresh?: boolean;
}

/** An event with the paths of all removed nodes, for watchers of one of them. */
export interface V2Change {
  readonly event: V2Event;
  readonly removed: readonly string[];
}

export interface WatchedPath {
  readonly path: string;
  readonly recursive: boolean;
}

/** Reports whether an event of the history matches a watch. */
export function concerns({ action, node, prevNode, refresh }: V2Event, { path, recursive }: WatchedPath): boolean {
  if (refresh === true) return false;
  if (node.key === path) return true;
  if (recursive && isBelow(node.key, path) && !isHiddenFrom(path, node.key)) return true;
  // Everything in a directory is deleted with it.
  return (action === "delete" || action === "expire") && prevNode?.dir === true && isBelow(path, node.key);
}
