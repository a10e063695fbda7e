import { mkdtempDisposable, readFile, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { run } from "@keelson/host/command";
import { findProgram } from "@keelson/image-builder";
import { download } from "./download.ts";
import { ReleaseError } from "./errors.ts";

const KEYRING_URL = "https://github.com/nodejs/release-keys/raw/HEAD/gpg-only-active-keys/pubring.kbx";

/** Fingerprints of the primary keys of Node's active releasers, from the README of nodejs/release-keys in July 2026. */
const RELEASERS = [
  "108F52B48DB57BB0CC439B2997B01419BD92F80A",
  "5BE8A3F6C8A5C01D106C0AD820B1A390B168D356",
  "655F3B5C1FB3FA8D1A0CA6BDE4A7D232B936D2FD",
  "890C08DB8579162FEE0DF9DB8BEAB4DFCF555EF4",
  "8FCCA13FEF1D0C2E91008E09770F7A9A5AE15600",
  "A363A499291CBBC940DD62E41F10027AF002F8B0",
  "C82FA3AE1CBEDC6BE46B9360C43CEC45C17AB93C",
  "CC68F5A3106FF448322E48ED27F5E38D5B0A215F",
  "DD792F5973C6DE52C432CBDAC77ABFA00DDBF2B7",
];

/**
 * Returns the SHA-256 of each file of a Node release by its name, from the signed SHASUMS256.txt at `releaseUrl`.
 *
 * @param keyring a file, all of whose keys are trusted, or a URL, of whose keys only the known releasers are trusted
 * @throws {ReleaseError} if no trusted key has signed the checksums
 */
export async function readSignedChecksums(
  releaseUrl: string,
  signal: AbortSignal,
  keyring = KEYRING_URL,
): Promise<Map<string, string>> {
  if (findProgram("gpgv") === undefined) throw new ReleaseError("gpgv not found: apt-get install gpgv");
  const isRemote = /^https?:/.test(keyring);
  const files = {
    sums: await download(`${releaseUrl}/SHASUMS256.txt`, { signal }),
    signature: await download(`${releaseUrl}/SHASUMS256.txt.sig`, { signal }),
    keyring: await (isRemote ? download(keyring, { signal }) : readFile(keyring)),
  };
  await using work = await mkdtempDisposable(join(tmpdir(), "keelson-node-"));
  for (const [name, content] of Object.entries(files)) await writeFile(join(work.path, name), content);
  const { exitCode, stdout } = await run(
    ["gpgv", "--homedir=.", "--status-fd=1", "--keyring=./keyring", "signature", "sums"],
    { cwd: work.path, check: false, signal },
  );
  // The line ends with the fingerprint of the primary key. gpgv also prints it for a revoked key.
  const [, signer = ""] = /^\[GNUPG:\] VALIDSIG .* (\w+)$/m.exec(stdout) ?? [];
  if (exitCode !== 0 || stdout.includes("[GNUPG:] REVKEYSIG") || (isRemote && !RELEASERS.includes(signer)))
    throw new ReleaseError(
      "no trusted key has signed SHASUMS256.txt; if Node has a new releaser, upgrade Keelson, or pass a file with that key to --node-keyring",
    );
  return new Map(
    files.sums
      .toString()
      .matchAll(/^([\da-f]{64}) +(\S+)$/gm)
      .map(([, sum = "", name = ""]) => [name, sum]),
  );
}
