import { readFileSync } from "node:fs";
import { type NodeStep, nodesOf, pathOf } from "../core/reconcile/plan-nodes.ts";
import type { Applied, FoundNode } from "../core/reconcile/state.ts";
import type { ConfigFile, Resource } from "../core/schema.ts";
import type { Root } from "../stages/files/root.ts";
import type { Users } from "../stages/files/users.ts";
import { isEmbedded, type StagedContent, type StagedContents } from "./staged.ts";

export interface FileContentOptions {
  readonly root: Root;
  readonly users: Users;
  readonly staged: StagedContents;
  readonly applied: Applied | undefined;
  /** Whether servers are asked only for content that is not known from the last time. */
  readonly isOffline: boolean;
}

/** What files shall contain. */
export class FileContents {
  readonly #options: FileContentOptions;
  readonly #last: ReadonlyMap<string, NodeStep>;

  constructor(options: FileContentOptions) {
    const { applied, users } = options;
    this.#options = options;
    this.#last = new Map(
      (applied === undefined ? [] : nodesOf(applied.config, users)).map((step) => [pathOf(step), step]),
    );
  }

  /** Returns the content of a file, whose hash is undefined if it may have any. */
  async of(
    file: ConfigFile,
    now: FoundNode | undefined,
  ): Promise<Partial<StagedContent> & Pick<StagedContent, "resource">> {
    const { staged } = this.#options;
    const { contents, append, path } = file;
    const resources = contents.source === undefined ? append : [contents, ...append];
    const known = this.#knownHash(file, resources, now);
    if (known !== undefined) return { sha256: known, resource: staged.stageLater(resources) };
    if (contents.source !== undefined || now === undefined) return await staged.stage(resources);
    if (append.length === 0) return { resource: contents };
    // What is added to a file that is not of this configuration replaces what the last one added.
    const bytes = this.#read(path);
    const end = await staged.read(append);
    const lastEnd = await this.#lastEnd(path);
    const isThere = lastEnd !== undefined && lastEnd.length > 0 && bytes.includes(lastEnd);
    if (isThere) return staged.stageBytes(replaceBytes(bytes, lastEnd, end));
    return staged.stageBytes(bytes.includes(end) ? bytes : Buffer.concat([bytes, end]));
  }

  /** Returns a file that was there before the last configuration, without what that added at its end. */
  async withoutEnd(path: string, now: FoundNode): Promise<StagedContent | undefined> {
    const end = now.is === "file" ? await this.#lastEnd(path) : undefined;
    if (end === undefined) return undefined;
    const rest = replaceBytes(this.#read(path), end, Buffer.alloc(0));
    // An empty file had nothing of its own, so it came with the configuration.
    return rest.length === 0 ? undefined : this.#options.staged.stageBytes(rest);
  }

  /** Returns the hash of content of servers that does not have to be read again. */
  #knownHash(file: ConfigFile, resources: readonly Resource[], now: FoundNode | undefined): string | undefined {
    const { applied, isOffline } = this.#options;
    const last = this.#last.get(file.path);
    const known = applied?.nodes[file.path]?.sha256;
    if (resources.every(isEmbedded) || last?.does !== "file" || contentKey(last.file) !== contentKey(file))
      return undefined;
    const isFixed = resources.every((one) => isEmbedded(one) || (one.verification.hash ?? "") !== "");
    return isOffline || (isFixed && now?.sha256 === known) ? known : undefined;
  }

  /** Returns what the last configuration added to a file that it did not write; undefined if it wrote all of it, or nothing. */
  async #lastEnd(path: string): Promise<Buffer | undefined> {
    const last = this.#last.get(path);
    if (last?.does !== "file" || last.file.contents.source !== undefined) return undefined;
    return await this.#options.staged.read(last.file.append.filter(isEmbedded));
  }

  #read(path: string): Buffer {
    return readFileSync(this.#options.root.resolve(path));
  }
}

/** What the content of a file depends on. JSON leaves out where the values were written. */
const contentKey = ({ contents, append }: ConfigFile): string => JSON.stringify([contents, append]);

function replaceBytes(bytes: Buffer, old: Buffer, now: Buffer): Buffer {
  const at = old.length === 0 ? -1 : bytes.indexOf(old);
  return at === -1 ? bytes : Buffer.concat([bytes.subarray(0, at), now, bytes.subarray(at + old.length)]);
}
