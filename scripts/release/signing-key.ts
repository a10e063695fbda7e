import { mkdtempDisposable, readFile, realpath, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { FlagError } from "../../packages/cli/src/index.ts";
import { run } from "../../packages/host/src/command.ts";
import { ifMissing } from "../../packages/host/src/optional.ts";
import { ROOT } from "../lib.ts";
import type { ReleaseOptions } from "./options.ts";

/** Folders of the clone whose files become part of a release. */
const PUBLISHED_FOLDERS = ["docs", "examples", "image", "packages", "packaging"];

interface Secret {
  readonly key: string | Uint8Array;
  readonly passphrase: string;
}

/** The OpenPGP key of a release. gpg has a copy only while it runs, in a private temporary directory. */
export class SigningKey {
  readonly fingerprint: string;
  /** The public key in ASCII armor, together with that of `--other-key`. */
  readonly publicKey: string;
  readonly #secret: Secret;

  private constructor(secret: Secret, fingerprint: string, publicKey: string) {
    this.#secret = secret;
    this.fingerprint = fingerprint;
    this.publicKey = publicKey;
  }

  /** Reads the key, and checks that it can sign before anything is built. */
  static async load({ keyFile, otherKeyFile, output }: ReleaseOptions): Promise<SigningKey> {
    const text = takeVariable("KEELSON_RELEASE_KEY");
    const passphrase = takeVariable("KEELSON_RELEASE_PASSPHRASE");
    if (keyFile === undefined && text === "") throw new FlagError("name the signing key with --key");
    const secret = { key: keyFile === undefined ? text : await readKeyFile(keyFile, output), passphrase };
    try {
      return await withGpg(secret, async (gpg) => {
        const listing = await gpg("--with-colons", "--list-secret-keys");
        const [fingerprint, ...others] = Array.from(listing.matchAll(/^sec:.*\nfpr:+(\w+)/gm), (match) => match[1]);
        if (fingerprint === undefined || others.length > 0) throw new Error("it must contain exactly one secret key");
        await gpg("--detach-sign", "/dev/null");
        if (otherKeyFile !== undefined) await gpg("--import", otherKeyFile);
        return new SigningKey(secret, fingerprint, await gpg("--export"));
      });
    } catch (cause) {
      const remedy =
        "use the output of gpg --export-secret-keys, and set KEELSON_RELEASE_PASSPHRASE if it has a passphrase";
      throw new Error(`cannot sign with ${keyFile ?? "KEELSON_RELEASE_KEY"} (${remedy})`, { cause });
    }
  }

  /** Writes the signature of a file to `target`, either alone or together with the file's text. */
  async sign(file: string, target: string, form: "detach-sign" | "clearsign"): Promise<void> {
    await writeFile(target, await withGpg(this.#secret, (gpg) => gpg("--digest-algo=SHA512", `--${form}`, file)));
  }

  /** Rejects unless one of the public keys has made the detached signature of a file. */
  async verify(file: string, signature: string): Promise<void> {
    await withGpg({ key: this.publicKey, passphrase: "" }, (gpg) => gpg("--verify", signature, file));
  }
}

/** Returns a variable and removes it, so that the build tools do not inherit it. */
function takeVariable(name: string): string {
  const value = process.env[name] ?? "";
  delete process.env[name];
  return value;
}

async function readKeyFile(file: string, output: string): Promise<Uint8Array> {
  for (const folder of [output, ...PUBLISHED_FOLDERS.map((name) => join(ROOT, name))]) {
    const real = await realpath(folder).catch(ifMissing(folder));
    if (file.startsWith(`${folder}/`) || (await realpath(file)).startsWith(`${real}/`))
      throw new Error(`the secret key would be published: move ${file} out of ${folder}`);
  }
  return await readFile(file);
}

async function withGpg<T>(
  { key, passphrase }: Secret,
  use: (gpg: (...args: string[]) => Promise<string>) => Promise<T>,
): Promise<T> {
  await using home = await mkdtempDisposable(join(tmpdir(), "gpg-"));
  const options = { env: { ...process.env, GNUPGHOME: home.path }, timeoutMs: 120_000 };
  const flags = ["--batch", "--armor", "--output=-", "--pinentry-mode=loopback", "--passphrase-fd=0"];
  try {
    await run(["gpg", "--batch", "--quiet", "--import"], { ...options, input: key });
    return await use(
      async (...args) => (await run(["gpg", ...flags, ...args], { ...options, input: `${passphrase}\n` })).stdout,
    );
  } finally {
    await run(["gpgconf", "--kill", "gpg-agent"], options);
  }
}
