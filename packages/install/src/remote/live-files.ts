import { hash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { discardBody, followRedirects, HttpClient, readBody } from "@keelson/host/http";
import { ignoreMissing } from "@keelson/host/optional";
import { InstallError } from "../core/errors.ts";
import { LIVE_MANIFEST, type LiveFlavor, type LiveManifest, liveFolderOf, parseLiveManifest } from "./core/manifest.ts";

const MANIFEST_BYTES_MAX = 1 << 20;
/** Object stores answer 403 for a file that they do not have. */
const MISSING = [403, 404];

/** What a client package knows about the release that it belongs to. */
export interface OwnRelease {
  readonly url: string;
  readonly version: string;
  /** The SHA-256 of each flavor's {@link LIVE_MANIFEST}, which in turn has those of its files. */
  readonly manifests: Readonly<Partial<Record<LiveFlavor, string>>>;
}

/** A live system of one flavor. */
export interface LiveFiles {
  readonly manifest: LiveManifest;
  /** @throws {InstallError} unless the file has the checksum in the manifest */
  read(name: keyof LiveManifest["files"]): Promise<Buffer>;
}

/**
 * Finds the live system of a flavor, or returns undefined if the source has none.
 *
 * @param from the directory or URL of a release, or of the files of `osctl image --format pxe`. Default: the client's own release
 * @throws {InstallError} if nothing vouches for it: neither the client package, nor TLS, nor this computer's disk
 */
export async function findLiveFiles(
  flavor: LiveFlavor,
  {
    from,
    own,
    signal,
  }: { readonly from: string | undefined; readonly own: OwnRelease | undefined; readonly signal: AbortSignal },
): Promise<LiveFiles | undefined> {
  const base = from ?? own?.url;
  if (base === undefined)
    throw new InstallError(
      "this osctl knows no release with Keelson OS. Name the directory or URL of one with --from, or the output of osctl image --format pxe",
    );
  const isUrl = /^https?:\/\//i.test(base);
  const placeOf = (path: string) => (isUrl ? `${base.replace(/\/+$/, "")}/${path}` : join(base, path));
  const get = (path: string, bytesMax: number) =>
    isUrl ? download(new URL(placeOf(path)), bytesMax, signal) : readFile(placeOf(path)).catch(ignoreMissing);

  const newest = async () => /^[\w.+~-]+$/.exec(String((await get("VERSION", MANIFEST_BYTES_MAX)) ?? "").trim())?.[0];
  const version = from === undefined ? own?.version : await newest();
  const folder = version === undefined ? "" : `${liveFolderOf(version, flavor)}/`;
  const place = placeOf(folder + LIVE_MANIFEST);
  const text = await get(folder + LIVE_MANIFEST, MANIFEST_BYTES_MAX);
  if (text === undefined) return undefined;
  const known = version === own?.version ? own?.manifests[flavor] : undefined;
  if (known !== undefined && hash("sha256", text) !== known)
    throw new InstallError(`${place} is not the file that this client was released with, so nothing was installed`);
  if (known === undefined && /^http:/i.test(base))
    throw new InstallError(
      `nothing proves that ${place} is genuine. Use https, a directory on this computer, or the client package of that release`,
    );
  const manifest = parseLiveManifest(text.toString(), place);
  if (manifest.flavor !== flavor) return undefined;
  return {
    manifest,
    async read(name) {
      const { bytes, sha256 } = manifest.files[name];
      const content = await get(folder + name, bytes);
      if (content !== undefined && hash("sha256", content) === sha256) return content;
      throw new InstallError(
        `${placeOf(folder + name)} is ${content === undefined ? "missing" : "damaged: its checksum is wrong"}`,
      );
    },
  };
}

async function download(url: URL, bytesMax: number, signal: AbortSignal): Promise<Buffer | undefined> {
  using client = new HttpClient({ keepAlive: false });
  try {
    const response = await followRedirects(url, (target) => client.send({ url: target, signal }));
    if (response.status === 200) return await readBody(response, bytesMax);
    discardBody(response);
    if (MISSING.includes(response.status)) return undefined;
    throw new Error(`the server returned HTTP status ${response.status}`);
  } catch (cause) {
    signal.throwIfAborted();
    throw new InstallError(`could not download ${url.origin}${url.pathname}`, {}, { cause });
  }
}
