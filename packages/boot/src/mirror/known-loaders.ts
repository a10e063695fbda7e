// Shim, GRUB and GRUB's script have no checksums on the ESP, and may be from another version than the running one. So
// the root remembers the checksums of those that each version has brought. Any other contents are damage.
import { hash } from "node:crypto";
import { dirname } from "node:path";
import { replaceFile } from "@keelson/host/files";
import { readOptional } from "@keelson/host/optional";
import { parseJsonObject } from "@keelson/types";
import { ESP_PATHS } from "../core/layout.ts";
import { MIRROR_SCRIPTS, mirrorGrubConfig } from "../core/mirror-grub-config.ts";
import type { EspFs } from "../esp-fs.ts";

/** The files that start before the kernel, by their paths on the ESP. */
export interface KnownLoaders {
  /** Those of the running version. */
  readonly own: ReadonlyMap<string, Uint8Array>;
  readonly checksums: ReadonlyMap<string, readonly string[]>;
}

const checksumOf = (content: Uint8Array | undefined): string =>
  content === undefined ? "missing" : hash("sha256", content);

export const isKnownLoader = ({ checksums }: KnownLoaders, path: string, content: Uint8Array | undefined): boolean =>
  checksums.get(path)?.includes(checksumOf(content)) === true;

/**
 * Adds the files of the running version to a record, and returns all that are known.
 *
 * @param loaders the shim and the GRUB of the running system, by their names
 */
export async function learnLoaders(
  record: string,
  esps: readonly EspFs[],
  loaders: ReadonlyMap<string, Uint8Array>,
): Promise<KnownLoaders> {
  const own = new Map<string, Uint8Array>(MIRROR_SCRIPTS.map((path) => [path, Buffer.from(mirrorGrubConfig())]));
  for (const [name, content] of loaders) own.set(`${dirname(ESP_PATHS.uefiLoader)}/${name}`, content);
  const text = await readOptional(record);
  const stored = text === undefined ? undefined : parseJsonObject(text);
  const checksums = new Map<string, string[]>();
  for (const [path, content] of own) {
    const listed = stored?.[path];
    const earlier = Array.isArray(listed) ? listed.map(String) : await listUnrecorded(esps, path, checksumOf(content));
    checksums.set(path, [...new Set([...earlier, checksumOf(content)])]);
  }
  const next = `${JSON.stringify({ ...stored, ...Object.fromEntries(checksums) })}\n`;
  // A full root must not prevent the check.
  if (next !== text) await replaceFile(record, next).catch(() => {});
  return { own, checksums };
}

/**
 * Returns the checksums to trust for a loader of release 0.6.0, which recorded none. These are the checksums of the
 * present files, unless an ESP already has the loader of the running version.
 */
async function listUnrecorded(esps: readonly EspFs[], path: string, own: string): Promise<string[]> {
  const results = await Promise.allSettled(esps.map((esp) => esp.read(path)));
  const present = results.filter((result) => result.status === "fulfilled").map(({ value }) => checksumOf(value));
  return present.includes(own) ? [] : present;
}
