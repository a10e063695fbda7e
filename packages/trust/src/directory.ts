import { readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { makeDirectories, replaceFile } from "@keelson/host/files";
import { parseJsonObject } from "@keelson/types";
import { bareCertificate } from "./certificates/statements.ts";
import { chainOf } from "./core/authority.ts";
import { TrustError } from "./core/errors.ts";
import { isKeyId } from "./core/ids.ts";
import type { Memory } from "./core/machine/model.ts";
import { FILES } from "./files.ts";
import type { TrustDisk } from "./ports.ts";

/** Where a machine keeps its keys and certificates. */
export const TRUST_DIRECTORY = "/var/lib/keelson/trust";

/**
 * The directory of a machine, for root only. `state.json` has everything and is replaced as a whole. The other files are made from it, for programs that read
 * PEM.
 */
export class TrustDirectory implements TrustDisk {
  readonly path: string;
  readonly #onPublish: (memory: Memory) => void | Promise<void>;

  /** @param onPublish brings the new certificate, authorities and revoked keys into force in this process */
  constructor(path: string = TRUST_DIRECTORY, onPublish: (memory: Memory) => void | Promise<void> = () => undefined) {
    this.path = path;
    this.#onPublish = onPublish;
  }

  async load(): Promise<Memory | undefined> {
    const path = join(this.path, "state.json");
    let text: string;
    try {
      text = await readFile(path, "utf8");
    } catch (cause) {
      if ((cause as NodeJS.ErrnoException).code === "ENOENT") return undefined;
      throw new TrustError("ERR_TRUST_FILE", `cannot read ${path}`, { cause });
    }
    const memory = parseJsonObject(text);
    if (memory !== undefined && isKeyId(memory["id"]) && typeof memory["key"] === "string") {
      return memory as unknown as Memory;
    }
    // A new key would make this machine a stranger, so that is for the operator to decide.
    const remedy = "make the machine again: osctl cluster replace NAME";
    throw new TrustError("ERR_TRUST_FILE", `${path} is damaged; ${remedy}`);
  }

  async save(memory: Memory): Promise<void> {
    await makeDirectories(this.path, 0o700);
    const path = join(this.path, "state.json");
    await replaceFile(path, JSON.stringify(memory), { mode: 0o600, temporary: `${path}.new` });
  }

  async publish(memory: Memory): Promise<void> {
    await publishFiles(this.path, memory, 0o600);
    await this.#onPublish(memory);
  }
}

/** Returns the contents of the files for programs that read PEM. One file has certificate and key, so that no reader sees a pair that does not fit. */
export function filesOf({
  own,
  key,
  name,
  authorities,
  revoked,
  door,
}: Memory): Record<"machine" | "authorities" | "revoked" | "door", string | undefined> {
  // Without a certificate, after a removal, the machine still shows its key to ask for another one.
  const chain =
    own === undefined ? bareCertificate(name, key) : own.certificate + (authorities ? chainOf(authorities) : "");
  return {
    revoked: revoked.map((id) => `${id}\n`).join(""),
    // Before the certificate, which may be from a new authority.
    authorities: authorities?.trusted.map(({ certificate }) => certificate).join(""),
    machine: chain + key,
    door: door && JSON.stringify(door),
  };
}

/** Writes those of these files to a directory that differ. */
export async function publishFiles(directory: string, memory: Memory, mode: number): Promise<void> {
  for (const [name, content] of Object.entries(filesOf(memory))) {
    const path = join(directory, FILES[name as keyof typeof FILES]);
    if (content === undefined) await rm(path, { force: true });
    else if (content !== (await readFile(path, "utf8").catch(() => undefined))) {
      await replaceFile(path, content, { mode, temporary: `${path}.new` });
    }
  }
}
