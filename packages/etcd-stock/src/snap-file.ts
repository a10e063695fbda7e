import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import type { V2Entry, V2Tree } from "@keelson/etcd-v2/store";
import { decodeSnapshot } from "@keelson/raft";
import { crc32c } from "@keelson/types";
import { UpstreamDataError } from "./errors.ts";
import { readFields } from "./fields.ts";

/** A node as Go's encoding/json writes it (server/etcdserver/api/v2store/node.go). */
interface StoredNode {
  readonly Path: string;
  readonly CreatedIndex: number;
  readonly ModifiedIndex: number;
  readonly ExpireTime: string;
  readonly Value: string;
  readonly Children: Readonly<Record<string, StoredNode>> | null;
}

/** The v2 store at a position of the log. Its times are microseconds, see `V2Replay`. */
export interface SnapFile {
  readonly logIndex: number;
  readonly tree: V2Tree;
}

/**
 * Reads the newest `TERM-INDEX.snap` in `dir` up to a log index. Without one, returns the store of a new member.
 *
 * @throws UpstreamDataError if the file is damaged
 */
export async function readSnapFile(dir: string, logIndexMax: number): Promise<SnapFile> {
  const indexOf = (name: string) => Number.parseInt(/^[0-9a-f]{16}-([0-9a-f]{16})\.snap$/.exec(name)?.[1] ?? "", 16);
  const name = (await readdir(dir))
    .filter((file) => indexOf(file) <= logIndexMax)
    .toSorted()
    .at(-1);
  if (name === undefined) return { logIndex: 0, tree: { index: 0, entries: [] } };
  const path = join(dir, name);
  const bytes = await readFile(path);
  try {
    // snappb.Snapshot: the checksum, and a raftpb.Snapshot.
    const fields = readFields(bytes, "the file");
    const data = fields.bytes(2) ?? new Uint8Array(0);
    if (crc32c(0, data) !== Number(fields.number(1))) throw new Error("wrong checksum");
    const json = new TextDecoder().decode(decodeSnapshot(data).data);
    const { Root, CurrentIndex } = JSON.parse(json) as { Root: StoredNode; CurrentIndex: number };
    return { logIndex: indexOf(name), tree: { index: CurrentIndex, entries: [...entriesBelow(Root)] } };
  } catch (cause) {
    throw new UpstreamDataError(`${path} is damaged: take another member's data directory`, { path }, { cause });
  }
}

function* entriesBelow(directory: StoredNode): Generator<V2Entry> {
  for (const node of Object.values(directory.Children ?? {})) {
    yield {
      path: node.Path,
      value: node.Children === null ? node.Value : undefined,
      createdIndex: node.CreatedIndex,
      modifiedIndex: node.ModifiedIndex,
      expiresMs: microseconds(node.ExpireTime),
    };
    yield* entriesBelow(node);
  }
}

/** Parses an RFC 3339 time. Go's zero time, in the year 1, is undefined. */
function microseconds(time: string): number | undefined {
  const ms = Date.parse(time);
  return ms > 0 ? ms * 1000 + Number((/\.\d{3}(\d{1,3})/.exec(time)?.[1] ?? "").padEnd(3, "0")) : undefined;
}
