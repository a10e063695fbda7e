import { readFileSync } from "node:fs";
import { type NodeStep, pathOf } from "../core/reconcile/plan-nodes.ts";
import type { FoundNode, NodeState, WantedNode } from "../core/reconcile/state.ts";
import { type ConfigFile, FILE, LINK } from "../core/schema.ts";
import { complete } from "../core/shape.ts";
import { ownerOf } from "../stages/files/access.ts";
import { readState } from "../stages/files/state.ts";
import { type FileContentOptions, FileContents } from "./file-contents.ts";
import type { StagedContent } from "./staged.ts";

export interface WantedOptions extends FileContentOptions {
  readonly found: ReadonlyMap<string, FoundNode>;
}

/** Finds out what a configuration wants at each path: hashes of contents, numbers of owners. */
export class WantedNodes {
  readonly #options: WantedOptions;
  readonly #contents: FileContents;
  readonly #nodes = new Map<string, WantedNode>();

  constructor(options: WantedOptions) {
    this.#options = options;
    this.#contents = new FileContents(options);
  }

  async read(steps: readonly NodeStep[]): Promise<ReadonlyMap<string, WantedNode>> {
    for (const step of steps) this.#nodes.set(pathOf(step), await this.#want(step));
    return this.#nodes;
  }

  /** Returns what the image has where the last configuration had something else. */
  async defaults(paths: Iterable<string>): Promise<ReadonlyMap<string, WantedNode>> {
    const { root, staged } = this.#options;
    const defaults = new Map<string, WantedNode>();
    for (const path of paths) {
      const now = this.#options.found.get(path);
      const rest = now === undefined ? undefined : await this.#contents.withoutEnd(path, now);
      if (now !== undefined && rest !== undefined) {
        defaults.set(path, this.#fileOf(path, now, rest));
        continue;
      }
      const original = root.resolve(path.replace(/^\/etc\//, "/usr/etc/"));
      const state = path.startsWith("/etc/") ? await readState(original) : undefined;
      if (state?.is === "file") {
        defaults.set(path, this.#fileOf(path, state, staged.stageBytes(readFileSync(original))));
      } else if (state?.is === "link") {
        const link = complete(LINK, { path, ...idsOf(state), overwrite: true, target: state.target });
        defaults.set(path, { ...state, step: { does: "link", link } });
      }
    }
    return defaults;
  }

  #fileOf(path: string, state: NodeState, { resource, sha256, text }: StagedContent): WantedNode {
    const file = complete(FILE, { path, ...accessOf(state), overwrite: true, contents: resource });
    return { ...state, sha256, text, step: { does: "file", file } };
  }

  async #want(step: NodeStep): Promise<WantedNode> {
    const { users } = this.#options;
    const found = this.#options.found.get(pathOf(step));
    if (step.does === "file") return await this.#wantFile(step.file, found);
    if (step.does === "link") {
      const { link } = step;
      const { target = "" } = link;
      if (link.hard === true) {
        const state = this.#nodes.get(target) ?? (await readState(this.#options.root.resolve(target)));
        if (state === undefined) throw new Error(`${link.path}: ${target} does not exist`);
        return { ...state, step: { does: "link", link: { ...link, overwrite: true } } };
      }
      const state = { is: "link", mode: 0o777, ...ownerOf(link, users, found), target } as const;
      return { ...state, step: { does: "link", link: { ...link, ...idsOf(state), overwrite: true } } };
    }
    const { directory } = step;
    // A link to a directory serves as one.
    if (found?.is === "link" && directory.overwrite !== true) return { ...found, step };
    const isThere = found?.is === "directory";
    const mode = directory.mode ?? (isThere ? found.mode : 0o755);
    const state = { is: "directory", mode, ...ownerOf(directory, users, isThere ? found : undefined) } as const;
    return {
      ...state,
      step: { does: "directory", directory: { ...directory, ...accessOf(state), overwrite: !isThere } },
    };
  }

  async #wantFile(file: ConfigFile, found: FoundNode | undefined): Promise<WantedNode> {
    const now = found?.is === "file" ? found : undefined;
    const isWritten = file.contents.source !== undefined;
    const kept = isWritten ? undefined : now;
    const access = { mode: file.mode ?? kept?.mode ?? 0o644, ...ownerOf(file, this.#options.users, kept) };
    const content = await this.#contents.of(file, now);
    const state = { is: "file", ...access, sha256: content.sha256 } as const;
    const whole = { ...file, ...accessOf(state), overwrite: true, append: [], contents: content.resource };
    return { ...state, text: content.text, step: { does: "file", file: whole } };
  }
}

const idsOf = ({ uid, gid }: NodeState) => ({ user: { id: uid }, group: { id: gid } });

const accessOf = (state: NodeState) => ({ mode: state.mode, ...idsOf(state) });
