import { createPublicKey, type KeyObject } from "node:crypto";
import { readFile } from "node:fs/promises";
import { basename } from "node:path";
import { parsePublicKey, type Repo } from "@keelson/ostree";
import { ImageBuildError } from "./errors.ts";
import { readTexts } from "./read-commit.ts";

/** Directory of the public keys in the image, without the first slash. */
export const KEYS_DIRECTORY = "usr/share/keelson/keys";

/** A public key that machines trust: a file of {@link KEYS_DIRECTORY}. */
export interface TrustedKey {
  /** File name with `.pub`. */
  readonly name: string;
  readonly text: string;
}

/**
 * Reads the files of `--public-key`.
 * @throws {ImageBuildError} a file has no public key, with which a machine could verify no version at all, or two have the same name
 */
export async function readTrustedKeys(files: readonly string[]): Promise<TrustedKey[]> {
  const keys = new Map<string, TrustedKey>();
  for (const file of files) {
    const text = await readFile(file, "utf8");
    const name = `${basename(file).replace(/\.pub$/, "")}.pub`;
    try {
      parsePublicKey(text.trim());
    } catch (cause) {
      throw new ImageBuildError(
        `--public-key ${file}: not a public key; osctl key writes it to FILE.pub`,
        {},
        { cause },
      );
    }
    if (keys.has(name)) throw new ImageBuildError(`--public-key: two keys are named ${name}; rename one of the files`);
    keys.set(name, { name, text });
  }
  return [...keys.values()];
}

/** Returns the keys that machines trust when they run a commit. */
export async function trustedKeysOf(repo: Repo, commit: string): Promise<TrustedKey[]> {
  const texts = await readTexts(repo, commit, KEYS_DIRECTORY, (name) => name.endsWith(".pub"));
  return [...texts].map(([name, text]) => ({ name, text }));
}

/**
 * Checks that machines which run a new version will accept the next one. Versions without any key are for machines that have theirs in /etc.
 * @throws {ImageBuildError} the version lost the keys of the version before, or does not trust the key that signs it
 */
export function checkTrust(
  version: string,
  keys: readonly TrustedKey[],
  before: readonly TrustedKey[],
  signer: KeyObject,
): void {
  const own = parsePublicKey(createPublicKey(signer).export({ type: "spki", format: "pem" }).toString()).id;
  if (keys.length === 0 && before.length === 0) return;
  if (keys.some(({ text }) => parsePublicKey(text.trim()).id === own)) return;
  const problem =
    keys.length === 0
      ? "trusts no key, unlike the version before it"
      : `trusts ${keys.map(({ name }) => name).join(", ")}, but not the key that signs it`;
  throw new ImageBuildError(
    `${version} ${problem}: machines that install it could not verify the next version. ` +
      "Build it with --public-key and the public key of --key; to change keys, trust both for one version",
    { version },
  );
}
