import { readFile } from "node:fs/promises";
import { isJsonObject } from "@keelson/types";

const FILE_BYTES_MAX = 1024 * 1024;

/**
 * Reads a JSON file with credentials. Returns undefined if it is missing or empty, and a message, which has nothing of the content, if it cannot
 * be used.
 */
export async function readLoginFile(path: string): Promise<object | string | undefined> {
  let text: string;
  try {
    const bytes = await readFile(path);
    if (bytes.length > FILE_BYTES_MAX) return `${path} is larger than ${FILE_BYTES_MAX} bytes`;
    text = new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT" || code === "ENOTDIR") return undefined;
    return code === "ERR_ENCODING_INVALID_ENCODED_DATA" ? `${path} is not UTF-8` : `${path} cannot be read (${code})`;
  }
  if (text.trim() === "") return undefined;
  try {
    const value: unknown = JSON.parse(text);
    return isJsonObject(value) ? value : `${path} is not a JSON object`;
  } catch (error) {
    // The parser's message quotes the content; only the position is safe to show.
    const position = /position (\d+)/.exec((error as Error).message)?.[1];
    const line = position === undefined ? "" : ` (line ${text.slice(0, Number(position)).split("\n").length})`;
    return `${path} is not JSON${line}`;
  }
}

/** Returns the keys to look up, most specific first: `host/a/b`, `host/a`, `host`. */
export function keysOf(registry: string, repository: string): string[] {
  const parts = [registry, ...repository.split("/")];
  return parts.map((_, i) => parts.slice(0, parts.length - i).join("/"));
}

/** Returns `host[:port][/path]` of a key. Docker writes docker.io as `https://index.docker.io/v1/`. */
export function normaliseKey(key: string): string {
  const bare = key
    .trim()
    .replace(/^https?:\/\//i, "")
    .replace(/\/v[12]\/?$/, "")
    .replace(/\/+$/, "");
  const [host = "", ...path] = bare.split("/");
  return [hubHost(host.toLowerCase()), ...path].join("/");
}

/**
 * Returns the host of a key that is a URL with a path, such as `https://registry.example/api/`. Docker's `…/v1/access-token` and
 * `…/v1/refresh-token` are no credentials for a registry.
 */
export function hostOf(key: string): string | undefined {
  const match = /^https?:\/\/([^/]+)\/(?!v1\/(?:access|refresh)-token$)./i.exec(key.trim());
  return match?.[1] === undefined ? undefined : hubHost(match[1].toLowerCase());
}

function hubHost(host: string): string {
  return host === "index.docker.io" || host === "registry-1.docker.io" ? "docker.io" : host;
}
