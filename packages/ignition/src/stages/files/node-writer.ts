import { lstatSync, readlinkSync, type Stats } from "node:fs";
import { link, rename, rm, rmdir, symlink } from "node:fs/promises";
import { dirname, join, normalize } from "node:path";
import { makeDirectories, syncPath } from "@keelson/host/files";
import { CoreError } from "@keelson/types";
import {
  type ConfigDirectory,
  type ConfigFile,
  type ConfigLink,
  DIRECTORY,
  type Owner,
  type Resource,
} from "../../core/schema.ts";
import { complete } from "../../core/shape.ts";
import { type Journal, PATH_STEP } from "../journal.ts";
import { type Owners, ownerOf, setAccess, setOwner } from "./access.ts";
import type { Root } from "./root.ts";
import { type Original, originalSize, parseOriginal, readOriginal, readStart } from "./state.ts";
import { writeWhole } from "./write.ts";

/** Something is in the way, and the configuration does not say that it may be replaced. */
export class NodeError extends CoreError<"ERR_IGNITION_NODE"> {
  readonly code = "ERR_IGNITION_NODE";
}

/** Reads what resources refer to. */
export interface ContentSource {
  open(resource: Resource): AsyncIterable<Uint8Array>;
}

interface Node {
  readonly path: string;
  readonly overwrite?: boolean | undefined;
  readonly user: Owner;
  readonly group: Owner;
}

/**
 * Creates files, directories and links below the root directory of a machine. What an earlier attempt left at a path is replaced: only what was there
 * before the first one needs `overwrite`.
 */
export class Nodes {
  readonly #root: Root;
  readonly #contents: ContentSource;
  readonly #journal: Journal;
  readonly #owners: Owners;

  constructor(root: Root, contents: ContentSource, journal: Journal, owners: Owners) {
    this.#root = root;
    this.#contents = contents;
    this.#journal = journal;
    this.#owners = owners;
  }

  async directory(directory: ConfigDirectory): Promise<void> {
    const { overwrite, mode } = directory;
    await this.#step(directory, async (path, original) => {
      const found = statsOf(path);
      const isKept = found?.isDirectory() === true && overwrite !== true;
      if (found !== undefined && !isKept) {
        if (overwrite !== true && original !== undefined)
          throw new NodeError(
            `${directory.path}: a file is in the place of the directory; set overwrite to replace it`,
          );
        await rm(path, { recursive: true });
      }
      await makeDirectories(path);
      const known = isKept && original?.is === "directory" ? original : undefined;
      await setAccess(path, { mode: mode ?? known?.mode ?? 0o755, ...ownerOf(directory, this.#owners, known) });
      await syncPath(path);
    });
  }

  async file(file: ConfigFile): Promise<void> {
    const { contents, append, overwrite, mode } = file;
    const isWritten = contents.source !== undefined;
    await this.#step(file, async (path, original) => {
      const found = statsOf(path);
      const isKept = !isWritten && original?.is === "file" && found?.isFile() === true;
      if (found !== undefined && overwrite !== true && !isKept && original !== undefined) {
        const what = found.isFile() ? "a file" : "something other than a file";
        throw new NodeError(`${file.path}: ${what} exists already; set overwrite to replace it`);
      }
      const known = isKept ? original : undefined;
      const access = { mode: mode ?? known?.mode ?? 0o644, ...ownerOf(file, this.#owners, known) };
      const size = known === undefined ? 0 : await originalSize(path, known);
      if (isKept && append.length === 0 && size === found.size) {
        await setAccess(path, access);
        return await syncPath(path);
      }
      const content = async function* (source: ContentSource) {
        yield* readStart(path, size);
        for (const resource of isWritten ? [contents, ...append] : append) yield* source.open(resource);
      };
      await writeWhole(path, content(this.#contents), access.mode, async (temporary) => {
        await setAccess(temporary, access);
        await this.#makeRoom(file, path, found);
      });
    });
  }

  async link(node: ConfigLink): Promise<void> {
    const { target = "", hard, overwrite } = node;
    await this.#step(node, async (path, original) => {
      const found = statsOf(path);
      if (found !== undefined && overwrite !== true && original !== undefined) {
        if (this.#isSame(path, found, node)) return;
        throw new NodeError(`${node.path}: something else exists already; set overwrite to replace it`);
      }
      await makeDirectories(dirname(path));
      const temporary = join(dirname(path), ".ignition-new");
      await rm(temporary, { force: true });
      await (hard === true ? link(this.#root.resolve(target), temporary) : symlink(target, temporary));
      if (hard !== true) await setOwner(temporary, ownerOf(node, this.#owners));
      await this.#makeRoom(node, path, found);
      await rename(temporary, path);
      // rename(2) leaves both names if they are links to the same file.
      await rm(temporary, { force: true });
      await syncPath(dirname(path));
    });
  }

  /** Runs the step of a path, which gets what was there before its first attempt. */
  async #step(node: Node, act: (path: string, original: Original | undefined) => Promise<void>): Promise<void> {
    const parent = dirname(node.path);
    // A step of its own, so that a correction can undo it.
    if (parent !== node.path && statsOf(this.#root.resolve(parent)) === undefined)
      await this.directory(complete(DIRECTORY, { path: parent }));
    const path = this.#root.resolve(node.path);
    const look = async (earlier: string | undefined) => earlier ?? JSON.stringify((await readOriginal(path)) ?? null);
    const content = JSON.stringify([node, ownerOf(node, this.#owners)]);
    await this.#journal.step(`${PATH_STEP}${node.path}`, look, (_, before) => act(path, parseOriginal(before)), {
      content,
      isThere: () => statsOf(path) !== undefined,
    });
  }

  /** Removes a directory. A file or a link is replaced by a rename, so that its name never goes away. */
  async #makeRoom({ path: name, overwrite }: Node, path: string, found: Stats | undefined): Promise<void> {
    if (found?.isDirectory() !== true) return;
    if (overwrite === true) await rm(path, { recursive: true });
    else if (!(await removeEmpty(path)))
      throw new NodeError(`${name}: a directory exists already; set overwrite to replace it`);
  }

  #isSame(path: string, found: Stats, { target = "", hard }: ConfigLink): boolean {
    if (hard !== true) return found.isSymbolicLink() && normalize(readlinkSync(path)) === normalize(target);
    const other = statsOf(this.#root.resolve(target));
    return other?.ino === found.ino && other.dev === found.dev;
  }
}

const statsOf = (path: string): Stats | undefined => lstatSync(path, { throwIfNoEntry: false });

/** Removes a directory, unless there is something in it or a file system is mounted there. */
export async function removeEmpty(path: string): Promise<boolean> {
  try {
    await rmdir(path);
    return true;
  } catch (error) {
    if (["ENOTEMPTY", "EBUSY"].includes((error as NodeJS.ErrnoException).code ?? "")) return false;
    throw error;
  }
}
