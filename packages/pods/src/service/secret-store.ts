import { randomBytes } from "node:crypto";
import { readFile, rm, symlink } from "node:fs/promises";
import { join } from "node:path";
import { createFile, makeDirectories, syncPath } from "@keelson/host/files";
import { listOptional } from "@keelson/host/optional";
import * as z from "zod";
import { parseSecretName, variableText } from "../core/secret.ts";
import { SecretError } from "../errors.ts";
import { isThere, modifiedAtMs, readText, replaceLink } from "./files.ts";
import { type MachineCipher, systemdCreds } from "./systemd-creds.ts";

/** `systemd-creds` encrypts with the machine's key, `file` does not encrypt. */
export type SecretDriver = "file" | "systemd-creds";

/** A stored secret without its content. */
export interface SecretRecord {
  /** 25 hexadecimal digits, as in podman. */
  readonly id: string;
  readonly name: string;
  readonly driver: SecretDriver;
  readonly labels: Readonly<Record<string, string>>;
  readonly createdAtMs: number;
  readonly updatedAtMs: number;
}

const SecretRecord: z.ZodType<SecretRecord> = z.object({
  id: z.string(),
  name: z.string(),
  driver: z.enum(["file", "systemd-creds"]),
  labels: z.record(z.string(), z.string()),
  createdAtMs: z.number(),
  updatedAtMs: z.number(),
});

/** Options of `SecretStore.create`. */
export interface CreateSecretOptions {
  /** Default: `systemd-creds` when that works on this machine, otherwise `file`. */
  readonly driver?: SecretDriver;
  readonly labels?: Readonly<Record<string, string>>;
  /** Whether to replace a secret of this name. */
  readonly isReplacing?: boolean;
}

/** Options of {@link SecretStore}. */
export interface SecretStoreOptions {
  /** Default `/var/lib/rkt/secrets`. `rt-secrets` supports only this path. */
  readonly root?: string;
  readonly cipher?: MachineCipher;
  readonly nowMs?: () => number;
}

/** Maximum size of a secret in bytes, as in podman. */
export const SECRET_BYTES_MAX = 512_000 - 1;

/** Time after which a version without a name is a leftover of an interrupted command. */
const LEFTOVER_MS = 60 * 60_000;

/**
 * Stores secrets for root only. A version of a secret is a directory that never changes, and its name is a link to it, so a reader sees a
 * complete version whenever a process is killed. `rt-secrets` reads the same files.
 *
 * ```
 * names/db          link to ../versions/ID
 * versions/ID/      record.json, data or data.cred, text or text.cred (for variables)
 * ```
 */
export class SecretStore {
  readonly #root: string;
  readonly #cipher: MachineCipher;
  readonly #nowMs: () => number;

  constructor(options: SecretStoreOptions = {}) {
    this.#root = options.root ?? "/var/lib/rkt/secrets";
    this.#cipher = options.cipher ?? systemdCreds;
    this.#nowMs = options.nowMs ?? Date.now;
  }

  /** Stores a secret durably and returns its ID. @throws SecretError when the name is in use */
  async create(name: string, data: Uint8Array, options: CreateSecretOptions = {}): Promise<string> {
    parseSecretName("NAME", name);
    if (data.length === 0 || data.length > SECRET_BYTES_MAX)
      throw new SecretError(`a secret has 1 to ${SECRET_BYTES_MAX} bytes, and this one has ${data.length}`);
    await this.#open();
    const before = await this.#read(join("names", name));
    if (before !== undefined && options.isReplacing !== true) throw inUse(name);
    const id = randomBytes(13).toString("hex").slice(0, 25);
    const driver = options.driver ?? ((await this.#cipher.canEncrypt()) ? "systemd-creds" : "file");
    const nowMs = this.#nowMs();
    const record: SecretRecord = {
      id,
      name,
      driver,
      labels: options.labels ?? {},
      createdAtMs: before?.createdAtMs ?? nowMs,
      updatedAtMs: nowMs,
    };
    await this.#write(record, data);
    await this.#name(record, options.isReplacing === true);
    if (before !== undefined) await this.#removeVersion(before.id);
    await this.#collect();
    return id;
  }

  /** Returns all secrets, sorted by name. */
  async list(): Promise<SecretRecord[]> {
    const names = await listOptional(join(this.#root, "names"));
    const records = await Promise.all(names.map(async (name) => await this.#read(join("names", name))));
    // An interrupted replacement leaves a link with another name than its secret.
    return records.filter((record, i) => record !== undefined && record.name === names[i]) as SecretRecord[];
  }

  /** Finds a secret by its name, its ID or a unique prefix of the ID. @throws SecretError */
  async find(text: string): Promise<SecretRecord> {
    const all = await this.list();
    const exact = all.find(({ name, id }) => name === text || id === text);
    if (exact !== undefined) return exact;
    const found = text === "" ? [] : all.filter(({ id }) => id.startsWith(text));
    const [first] = found;
    if (first === undefined) throw new SecretError(`there is no secret ${JSON.stringify(text)} (see: rkt secret ls)`);
    if (found.length > 1) throw new SecretError(`${found.length} secrets have an ID that starts with ${text}`);
    return first;
  }

  /** Returns the content of a secret. @throws SecretError when it cannot be decrypted */
  async read({ id, driver }: SecretRecord): Promise<Buffer> {
    const path = join(this.#root, "versions", id, "data");
    if (driver === "file") return await readFile(path);
    return await this.#cipher.decrypt(credentialName(id, "data"), `${path}.cred`);
  }

  /** Removes a secret and returns its ID. Containers that run keep their copy. @throws SecretError */
  async remove(text: string): Promise<string> {
    const { id, name } = await this.find(text);
    await rm(join(this.#root, "names", name), { force: true });
    await syncPath(join(this.#root, "names"));
    await this.#removeVersion(id);
    return id;
  }

  async #open(): Promise<void> {
    for (const directory of ["names", "versions"]) await makeDirectories(join(this.#root, directory), 0o700);
  }

  async #write(record: SecretRecord, data: Uint8Array): Promise<void> {
    const directory = join(this.#root, "versions", record.id);
    const text = variableText(data);
    await makeDirectories(directory, 0o700);
    const parts: [string, Uint8Array][] = [
      ["data", data],
      ...(text === undefined ? [] : ([["text", Buffer.from(text)]] satisfies [string, Uint8Array][])),
    ];
    const file = async (name: string, content: string | Uint8Array) =>
      await createFile(join(directory, name), content, { mode: 0o600, syncDirectory: false });
    for (const [part, content] of parts) {
      if (record.driver === "file") await file(part, content);
      else await file(`${part}.cred`, await this.#cipher.encrypt(credentialName(record.id, part), content));
    }
    await file("record.json", `${JSON.stringify(record)}\n`);
    await syncPath(directory);
  }

  /** Gives a version its name. Of two processes that create the same name, one fails. */
  async #name({ id, name }: SecretRecord, isReplacing: boolean): Promise<void> {
    const [path, target] = [join(this.#root, "names", name), `../versions/${id}`];
    if (isReplacing) return await replaceLink(path, target);
    try {
      await symlink(target, path);
    } catch (error) {
      if (!isThere(error)) throw error;
      await this.#removeVersion(id);
      throw inUse(name);
    }
    await syncPath(join(this.#root, "names"));
  }

  /** Removes versions that interrupted commands left. */
  async #collect(): Promise<void> {
    const named = new Set((await this.list()).map(({ id }) => id));
    for (const id of await listOptional(join(this.#root, "versions"))) {
      const changedAtMs = await modifiedAtMs(join(this.#root, "versions", id));
      if (!named.has(id) && changedAtMs !== undefined && changedAtMs < this.#nowMs() - LEFTOVER_MS)
        await this.#removeVersion(id);
    }
  }

  async #removeVersion(id: string): Promise<void> {
    await rm(join(this.#root, "versions", id), { recursive: true, force: true });
  }

  async #read(path: string): Promise<SecretRecord | undefined> {
    const text = await readText(join(this.#root, path, "record.json"));
    return text === undefined ? undefined : SecretRecord.parse(JSON.parse(text));
  }
}

/** Returns the name that is authenticated with a ciphertext. `rt-secrets` uses the same. */
function credentialName(id: string, part: string): string {
  return `rkt.${id}.${part}`;
}

function inUse(name: string): SecretError {
  return new SecretError(`${name}: secret name in use (--replace stores another content)`);
}
