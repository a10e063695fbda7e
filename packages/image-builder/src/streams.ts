import { sign } from "node:crypto";
import { existsSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { makeDirectories, replaceFile } from "@keelson/host/files";
import { readOptional } from "@keelson/host/optional";
import { parsePrivateKey } from "@keelson/ostree";
import { lockFile } from "@keelson/ostree/internal/lock";
import { encodeForAgents } from "@keelson/update/publish";
import {
  emptyStream,
  parseReleases,
  type Release,
  releasesFileName,
  type StreamReleases,
  signatureFileName,
} from "@keelson/update/release";

const LOCK_MS = 60_000;
/** Bounds the signatures that interrupted changes leave. */
const FORMER_MAX = 16;

/**
 * Splits the content of a key file. Its first key signs commits. All of them sign the metadata, so that machines which trust only a former key
 * still find the version that has the new one.
 */
export function signingKeys(text: string): [string, ...string[]] {
  const [first = "", ...former] = text.match(/-----BEGIN[^]*?-----END[^-]*-----/g) ?? text.trim().split(/\s+/);
  for (const key of [first, ...former]) parsePrivateKey(key);
  return [first, ...former];
}

/** Reads a stream's release metadata from the server's directory. A missing file is an empty stream. @throws FormatError */
export async function readStream(root: string, stream: string): Promise<StreamReleases> {
  const path = join(root, "releases", releasesFileName(stream));
  const text = await readOptional(path);
  return text === undefined ? emptyStream(stream) : parseReleases(text);
}

/** Returns the releases of all other streams, in the order of their publication. */
export async function releasesOfOthers(root: string, stream: string): Promise<Release[]> {
  const names = existsSync(join(root, "releases")) ? await readdir(join(root, "releases")) : [];
  const streams = names.filter((name) => name.endsWith(".json")).map((name) => name.slice(0, -".json".length));
  const all = await Promise.all(streams.filter((name) => name !== stream).map((name) => readStream(root, name)));
  return all.flatMap(({ releases }) => releases).toSorted((a, b) => a.timestamp - b.timestamp);
}

/**
 * Changes the release metadata of a stream, gives it the next serial, and signs it. Writes nothing if `change` returns its argument.
 * @throws FormatError when it exceeds the limits of agents
 */
export async function changeStream(
  root: string,
  name: string,
  privateKey: string,
  change: (before: StreamReleases) => StreamReleases,
): Promise<void> {
  const keys = signingKeys(privateKey).map(parsePrivateKey);
  await makeDirectories(join(root, "releases"));
  using _lock = await lockFile(join(root, ".streams.lock"), "exclusive", LOCK_MS);
  const before = await readStream(root, name);
  const after = change(before);
  if (after === before) return;
  // By the clock, so that a directory from a backup continues above what machines have seen.
  const serial = Math.max((before.serial ?? 0) + 1, Math.floor(Date.now() / 1_000));
  const text = encodeForAgents({ ...after, serial });
  const signatures = keys.map((key) => `${sign(null, Buffer.from(text), key).toString("base64")}\n`).join("");
  const [file, signatureFile] = [
    join(root, "releases", releasesFileName(name)),
    join(root, "releases", signatureFileName(name)),
  ];
  const options = { temporary: join(root, "releases/.new") };
  // Two files cannot be replaced at once. In between, both contents have a signature.
  const former = ((await readOptional(signatureFile)) ?? "").split("\n").filter(Boolean);
  await replaceFile(signatureFile, `${signatures}${former.slice(-FORMER_MAX).join("\n")}\n`, options);
  await replaceFile(file, text, options);
  await replaceFile(signatureFile, signatures, options);
}
