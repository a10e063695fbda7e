import { readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { makeDirectories, replaceFile } from "@keelson/host/files";
import { readOptional } from "@keelson/host/optional";
import { bareCertificate } from "./certificates/statements.ts";
import { chainOf } from "./core/ca.ts";
import { TrustError } from "./core/errors.ts";
import { isKeyId } from "./core/ids.ts";
import type { State } from "./core/machine/model.ts";
import { formatReleased, parseReleased } from "./core/released.ts";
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
  readonly #onPublish: (state: State) => void | Promise<void>;

  /** @param onPublish brings the new certificate, CAs and revoked keys into force in this process */
  constructor(path: string = TRUST_DIRECTORY, onPublish: (state: State) => void | Promise<void> = () => undefined) {
    this.path = path;
    this.#onPublish = onPublish;
  }

  async load(): Promise<State | undefined> {
    const path = join(this.path, "state.json");
    let text: string;
    try {
      text = await readFile(path, "utf8");
    } catch (cause) {
      if ((cause as NodeJS.ErrnoException).code === "ENOENT") return undefined;
      throw new TrustError("ERR_TRUST_FILE", `cannot read ${path}`, { cause });
    }
    const state = parseReleased(text);
    if (state !== undefined && isKeyId(state["id"]) && typeof state["key"] === "string") {
      return state as unknown as State;
    }
    // A new key would make this machine a stranger, so that is for the operator to decide.
    const remedy = "make the machine again: osctl cluster replace NAME";
    throw new TrustError("ERR_TRUST_FILE", `${path} is damaged; ${remedy}`);
  }

  async save(state: State): Promise<void> {
    await makeDirectories(this.path, 0o700);
    const path = join(this.path, "state.json");
    await replaceFile(path, formatReleased(state), { mode: 0o600, temporary: `${path}.new` });
  }

  async publish(state: State): Promise<void> {
    await publishFiles(this.path, state, 0o600);
    await this.#onPublish(state);
  }
}

/** Returns the contents of the files for programs that read PEM. One file has certificate and key, so that no reader sees a pair that does not fit. */
export function filesOf({
  own,
  key,
  name,
  caBundle,
  revoked,
  tlsMode,
}: State): Record<"machine" | "caBundle" | "revoked" | "tlsMode", string | undefined> {
  // Without a certificate, after a removal, the machine still shows its key to ask for another one.
  const chain = own === undefined ? bareCertificate(name, key) : own.certificate + (caBundle ? chainOf(caBundle) : "");
  return {
    revoked: revoked.map((id) => `${id}\n`).join(""),
    // Before the certificate, which may be from a new CA.
    caBundle: caBundle?.trusted.map(({ certificate }) => certificate).join(""),
    machine: chain + key,
    tlsMode: tlsMode && formatReleased(tlsMode),
  };
}

/** Writes those of these files to a directory that differ. */
export async function publishFiles(directory: string, state: State, mode: number): Promise<void> {
  for (const [name, content] of Object.entries(filesOf(state))) {
    const path = join(directory, FILES[name as keyof typeof FILES]);
    if (content === undefined) await rm(path, { force: true });
    else if (content !== (await readOptional(path))) {
      await replaceFile(path, content, { mode, temporary: `${path}.new` });
    }
  }
}
