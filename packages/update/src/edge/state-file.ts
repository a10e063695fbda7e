import { mkdir, readFile, rename } from "node:fs/promises";
import { dirname } from "node:path";
import { replaceFile } from "@keelson/host/files";
import { ignoreMissing } from "@keelson/host/optional";
import { formatErrorChain } from "@keelson/types";
import type { Remembered } from "../core/agent/start.ts";
import { EMPTY_MEMORY, encodeMemory, type Memory, parseMemory } from "../core/memory.ts";
import { StateFileError } from "../errors.ts";
import type { StateStore } from "../ports.ts";

const BYTES_MAX = 4 * 1024 * 1024;

/**
 * Stores the agent's memory in a JSON file, which it replaces atomically. An unreadable file stays in place until the next save, which
 * renames it to `<path>.unreadable`.
 */
export class FileStateStore implements StateStore {
  readonly #path: string;
  #isUnreadable = false;

  constructor(path: string) {
    this.#path = path;
  }

  async load(): Promise<Remembered> {
    let text: string;
    try {
      const bytes = await readFile(this.#path);
      if (bytes.length > BYTES_MAX) throw new StateFileError(`it is larger than ${BYTES_MAX} bytes`);
      text = bytes.toString("utf8");
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "ENOENT") return { memory: EMPTY_MEMORY };
      return this.#unreadable(error);
    }
    try {
      return { memory: parseMemory(text) };
    } catch (error) {
      return this.#unreadable(error);
    }
  }

  async save(memory: Memory): Promise<void> {
    try {
      await mkdir(dirname(this.#path), { recursive: true, mode: 0o700 });
      if (this.#isUnreadable) await this.#putAside();
      this.#isUnreadable = false;
      await replaceFile(this.#path, encodeMemory(memory), { mode: 0o600, temporary: `${this.#path}.new` });
    } catch (cause) {
      throw new StateFileError(`cannot write ${this.#path}`, { path: this.#path }, { cause });
    }
  }

  /** Renames the unreadable file, unless the operator has removed it. */
  async #putAside(): Promise<void> {
    await rename(this.#path, `${this.#path}.unreadable`).catch(ignoreMissing);
  }

  #unreadable(error: unknown): Remembered {
    this.#isUnreadable = true;
    const why = formatErrorChain(error);
    return { unreadable: `the state file ${this.#path} cannot be read (${why}), so updates run only on command` };
  }
}
