import { rm } from "node:fs/promises";
import { join } from "node:path";
import { makeDirectories, replaceFile, syncPath } from "@keelson/host/files";
import { listOptional, readOptional } from "@keelson/host/optional";
import { isJsonObject, type MachineId, parseJsonObject } from "@keelson/types";

const FORMAT = 1;
const STATE_FILE = "registry.json";

/** A copy of keys of etcd on this machine's disk, from which it starts its replicas if it boots without a quorum. */
export class LastStateFiles {
  readonly #directory: string;
  readonly #machineId: MachineId;

  constructor(stateDirectory: string, machineId: MachineId) {
    this.#directory = join(stateDirectory, "last-state");
    this.#machineId = machineId;
  }

  /** Returns the values by key. There are none if the file is missing, has a later format, or was cloned from another machine. */
  async load(): Promise<Map<string, string>> {
    const text = await readOptional(join(this.#directory, STATE_FILE));
    const { format, machineId, values } = parseJsonObject(text ?? "") ?? {};
    const isOwn = format === FORMAT && machineId === this.#machineId && isJsonObject(values);
    return new Map(isOwn ? Object.entries(values).map(([key, value]) => [key, String(value)]) : []);
  }

  async save(values: ReadonlyMap<string, string>): Promise<void> {
    const state = { format: FORMAT, machineId: this.#machineId, values: Object.fromEntries(values) };
    await this.#write(STATE_FILE, JSON.stringify(state));
  }

  /** Durably deletes the values of {@link save}. It works on a full disk. */
  async forget(): Promise<void> {
    if (!(await listOptional(this.#directory)).includes(STATE_FILE)) return;
    await rm(join(this.#directory, STATE_FILE));
    await syncPath(this.#directory);
  }

  readBlob(key: string): Promise<string | undefined> {
    return readOptional(join(this.#directory, nameBlob(key)));
  }

  /** Saves keys whose values are large and never change. It fetches only the new ones. */
  async addBlobs(keys: readonly string[], fetch: (key: string) => Promise<string | undefined>): Promise<void> {
    const known = new Set(await listOptional(this.#directory));
    for (const key of new Set(keys)) {
      const value = known.has(nameBlob(key)) ? undefined : await fetch(key);
      if (value !== undefined) await this.#write(nameBlob(key), value);
    }
  }

  /** Deletes the blobs of all other keys. */
  async pruneBlobs(keys: readonly string[]): Promise<void> {
    const kept = new Set(keys.map(nameBlob));
    for (const name of await listOptional(this.#directory))
      if (name.includes(".blob") && !kept.has(name)) await rm(join(this.#directory, name), { force: true });
  }

  async #write(name: string, text: string): Promise<void> {
    const path = join(this.#directory, name);
    await makeDirectories(this.#directory);
    await replaceFile(path, text, { mode: 0o600, temporary: `${path}.new` });
  }
}

const nameBlob = (key: string): string => `${key.slice(key.lastIndexOf("/") + 1)}.blob`;
