import { lstatSync, readdirSync, readFileSync } from "node:fs";
import { dirname } from "node:path";
import { type FoundNode, isPrivateMode } from "../core/reconcile/state.ts";
import type { Root } from "../stages/files/root.ts";
import { readState } from "../stages/files/state.ts";
import { TEXT_BYTES_MAX, textOf } from "./staged.ts";

/** Returns what is at a path of a machine, with what a plan shows of it. */
export async function readFound(root: Root, name: string): Promise<FoundNode | undefined> {
  const path = root.resolve(name);
  const state = await readState(path);
  if (state === undefined) return undefined;
  const isPrivate = isPrivateMode(state.mode) || isClosed(root, dirname(path));
  if (state.is === "directory") return { ...state, isPrivate, entries: readdirSync(path) };
  const isShown = state.is === "file" && !isPrivate && lstatSync(path).size <= TEXT_BYTES_MAX;
  return { ...state, isPrivate, ...(isShown ? { text: textOf(readFileSync(path)) } : {}) };
}

/** Reports whether others cannot enter a directory, or one above it. */
function isClosed(root: Root, directory: string): boolean {
  for (let at = directory; at.length > root.path.length; at = dirname(at))
    if ((lstatSync(at).mode & 0o001) === 0) return true;
  return false;
}
