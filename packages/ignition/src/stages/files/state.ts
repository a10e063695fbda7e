import { createHash } from "node:crypto";
import { createReadStream, lstatSync, readlinkSync } from "node:fs";
import { pipeline } from "node:stream/promises";
import type { NodeState } from "../../core/reconcile/state.ts";

/** Returns what is at a path, which is not followed if it is a link; undefined if there is nothing. */
export async function readState(path: string): Promise<NodeState | undefined> {
  const found = lstatSync(path, { throwIfNoEntry: false });
  if (found === undefined) return undefined;
  const { uid, gid } = found;
  const access = { mode: found.mode & 0o7777, uid, gid };
  if (found.isFile()) return { is: "file", ...access, sha256: await hashOf(path, found.size) };
  if (found.isSymbolicLink()) return { is: "link", ...access, target: readlinkSync(path) };
  return { is: found.isDirectory() ? "directory" : "other", ...access };
}

/** What was at a path before a configuration was applied. */
export interface Original extends NodeState {
  readonly size: number;
}

/** Reads an {@link Original} from the journal. */
export const parseOriginal = (text = "null"): Original | undefined =>
  (JSON.parse(text) as Original | null) ?? undefined;

export async function readOriginal(path: string): Promise<Original | undefined> {
  const state = await readState(path);
  return state && { ...state, size: lstatSync(path).size };
}

/** Returns how many bytes at the start of a file are the original ones: all of them, unless an earlier attempt has added a text. */
export async function originalSize(path: string, { size, sha256 }: Original): Promise<number> {
  const now = lstatSync(path).size;
  return now > size && (await hashOf(path, size)) === sha256 ? size : now;
}

/** Reads the first bytes of a file. */
export async function* readStart(path: string, size: number): AsyncGenerator<Uint8Array> {
  if (size > 0) yield* createReadStream(path, { end: size - 1 }) as AsyncIterable<Uint8Array>;
}

async function hashOf(path: string, size: number): Promise<string> {
  const hash = createHash("sha256");
  await pipeline(readStart(path, size), hash);
  return hash.digest("hex");
}
