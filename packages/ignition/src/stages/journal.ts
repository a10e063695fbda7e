import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { appendFile } from "node:fs/promises";
import { dirname } from "node:path";
import { makeDirectories, replaceFile } from "@keelson/host/files";
import { isJsonObject, parseJsonObject } from "@keelson/types";

interface Entry {
  /** Digest of what the configuration said when the step began. */
  readonly content: string;
  readonly isDone: boolean;
  /** What the step found before its first attempt changed something. */
  readonly before: string | undefined;
}

/** A line of the file. The first one has all steps, and each further one those that have changed; null removes a step. */
interface JournalLine {
  readonly steps: Readonly<Record<string, Entry | null>>;
  /** Digest of the configuration whose steps are all done. */
  readonly complete?: string | undefined;
}

/** What the names of steps for files, directories and links begin with; their path follows. */
export const PATH_STEP = "path ";

/** What a step depends on. */
export interface StepContent {
  /** What the configuration says of the subject of the step. */
  readonly content: string;
  /** Reports whether the result of a step that is done still exists: a disk may have been formatted since. */
  readonly isThere: () => boolean;
}

/**
 * Steps that have begun and ended, in a file that is durable before each change. After a power cut the steps continue where they were:
 *
 * 1. `begin` is written with what the step finds, such as the size and hash of a file that it will extend.
 * 2. The step changes the machine, in one rename where that is possible.
 * 3. `done` is written.
 *
 * A cut between 2 and 3 repeats the step, which then knows that what it finds may be its own. So does a corrected configuration: only steps
 * with the same content stay done.
 */
export class Journal {
  readonly #path: string | undefined;
  readonly #config: string;
  readonly #disks: string;
  readonly #steps: Record<string, Entry>;
  #complete: string | undefined;
  /** False until this run has replaced the file, whose last line a power cut may have torn. */
  #canAppend = false;

  /**
   * @param path undefined: nothing is kept, and each run starts from the beginning
   * @param config the configuration as JSON. Steps that have no content of their own depend on everything that it says of disks.
   */
  constructor(path: string | undefined, config: string) {
    const { storage } = JSON.parse(config) as { readonly storage?: object };
    this.#path = path;
    this.#config = digestOf(config);
    this.#disks = JSON.stringify({ ...storage, files: [], directories: [], links: [] });
    const saved = path !== undefined && existsSync(path) ? replay(readFileSync(path, "utf8"), path) : undefined;
    // After a complete run another configuration is a new one, not a correction.
    const isCurrent = saved?.complete === undefined || saved.complete === this.#config;
    this.#steps = isCurrent ? { ...saved?.steps } : {};
    this.#complete = isCurrent ? saved?.complete : undefined;
  }

  /** The steps that have begun, in their order, with what they found before their first attempt. */
  get found(): readonly (readonly [name: string, before: string | undefined])[] {
    return Object.entries(this.#steps).map(([name, { before }]) => [name, before]);
  }

  /** Removes a step that was undone. */
  async forget(name: string): Promise<void> {
    delete this.#steps[name];
    await this.#save(name);
  }

  /** Notes that the configuration is applied. */
  async complete(): Promise<void> {
    this.#complete = this.#config;
    await this.#save();
  }

  /**
   * Runs a step unless it is done.
   *
   * @param look returns what the step finds. If it began with other content, it gets what it found then.
   * @param act gets whether the step began before, and what it found then
   */
  async step(
    name: string,
    look: (earlier: string | undefined) => string | undefined | Promise<string>,
    act: (isRepeated: boolean, before: string | undefined) => Promise<void>,
    own: StepContent = { content: this.#disks, isThere: () => true },
  ): Promise<void> {
    const content = digestOf(own.content);
    const known = this.#steps[name];
    const isSame = known?.content === content;
    if (isSame && known.isDone && own.isThere()) return;
    const before = isSame ? known.before : await look(known?.before);
    this.#steps[name] = { content, isDone: false, before };
    await this.#save(name);
    await act(known !== undefined, before);
    this.#steps[name] = { content, isDone: true, before };
    await this.#save(name);
  }

  /** Makes the state durable. If only one step has changed, its line is appended. */
  async #save(name?: string): Promise<void> {
    if (this.#path === undefined) return;
    const format = (steps: JournalLine["steps"]) => `${JSON.stringify({ steps, complete: this.#complete })}\n`;
    if (this.#canAppend && name !== undefined) {
      this.#canAppend = false;
      await appendFile(this.#path, format({ [name]: this.#steps[name] ?? null }), { flush: true });
    } else {
      await makeDirectories(dirname(this.#path));
      await replaceFile(this.#path, format(this.#steps), { mode: 0o600 });
    }
    this.#canAppend = true;
  }
}

/** Returns the state after all lines. Only the last one can be torn, and then its step has not gone on. */
function replay(text: string, path: string): { steps: Record<string, Entry>; complete?: string } {
  const saved: ReturnType<typeof replay> = { steps: {} };
  const lines = text.trimEnd().split("\n").map(parseJsonObject);
  if (lines.length > 1 && lines.at(-1) === undefined) lines.pop();
  for (const [i, line] of lines.entries()) {
    if (!isLine(line)) throw new Error(`${path}:${i + 1} is damaged; without the file, all steps run again`);
    saved.complete = line.complete;
    for (const [name, entry] of Object.entries(line.steps)) {
      if (entry === null) delete saved.steps[name];
      else saved.steps[name] = entry;
    }
  }
  return saved;
}

function isLine(line: unknown): line is JournalLine {
  const isEntry = (entry: unknown) => entry === null || (isJsonObject(entry) && typeof entry["content"] === "string");
  return isJsonObject(line) && isJsonObject(line["steps"]) && Object.values(line["steps"]).every(isEntry);
}

const digestOf = (text: string): string => createHash("sha256").update(text).digest("hex");
