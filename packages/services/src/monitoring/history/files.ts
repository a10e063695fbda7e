import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import { makeDirectories, replaceFile } from "@keelson/host/files";
import { HistoryStep } from "../../api/history-entities.ts";
import { STEP_MS, STEPS } from "./core/steps.ts";

/** Far more than the largest step needs. */
const TEXT_BYTES_MAX = 4 << 20;

const nameOf = (atMs: number) => `${Math.floor(atMs / STEP_MS) % STEPS}.json.gz`;

/**
 * Keeps the history of one machine in a ring of files, one for each step of the day. A step replaces that of the day before, so nothing grows and
 * nothing has to be deleted. Each file has its time and gzip's checksum. A damaged file, or a wrong clock, therefore costs only the steps that it touches.
 */
export class HistoryFiles {
  readonly #directory: string;
  /** The files that the disk has not accepted yet, by name. */
  readonly #unsaved = new Map<string, Uint8Array>();

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Returns the step that begins at a time. Returns undefined if its file is missing, damaged, or from another day. */
  async read(atMs: number): Promise<HistoryStep | undefined> {
    try {
      const text = gunzipSync(await this.#read(nameOf(atMs)), { maxOutputLength: TEXT_BYTES_MAX }).toString();
      const step = HistoryStep.parse(JSON.parse(text));
      return step.atMs === atMs ? step : undefined;
    } catch {
      return undefined;
    }
  }

  /** Stores a step. It stays in memory until `save` has succeeded. */
  put(step: HistoryStep): void {
    // The result of zlib is a view of a much larger buffer.
    this.#unsaved.set(nameOf(step.atMs), Uint8Array.from(gzipSync(JSON.stringify(step))));
  }

  /** Stores the id of this boot, and reports whether the history has been written in another one. */
  async noteBoot(bootId: string): Promise<boolean> {
    const earlier = await this.#read("boot").then(String, () => undefined);
    if (earlier !== bootId) this.#unsaved.set("boot", Buffer.from(bootId));
    return earlier !== undefined && earlier !== bootId;
  }

  /** Writes what has changed. It does not wait for the disk, which etcd needs more: a power cut may cost the last step. */
  async save(): Promise<void> {
    for (const [name, bytes] of this.#unsaved) {
      await makeDirectories(this.#directory, 0o700);
      const options = { durable: false, mode: 0o600, temporary: join(this.#directory, ".new") };
      await replaceFile(join(this.#directory, name), bytes, options);
      this.#unsaved.delete(name);
    }
  }

  async #read(name: string): Promise<Uint8Array> {
    return this.#unsaved.get(name) ?? (await readFile(join(this.#directory, name)));
  }
}
