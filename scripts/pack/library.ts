import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { VERSION } from "../../packages/types/src/version.ts";
import { ROOT } from "../lib.ts";
import { isForAll } from "../libraries.ts";

/** The fields of a package.json of the workspace that a packed library keeps or needs. */
export interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly description: string;
  readonly license: string;
  readonly exports: Readonly<Record<string, string>>;
  readonly dependencies?: Readonly<Record<string, string>>;
}

/** An entry point of a library, such as `@keelson/grpc/json`. */
export interface Entry {
  /** Key in `exports`, such as `./json`. */
  readonly path: string;
  /** Name of its files, such as `json`. */
  readonly name: string;
  /** Absolute path of its source. */
  readonly source: string;
}

export interface Library {
  /** Name of its folder in `packages`. */
  readonly folder: string;
  readonly manifest: Manifest;
  readonly entries: readonly Entry[];
}

/**
 * Packages whose whole API is an entry point of another library as well, because most users of that library need it. In the workspace this
 * would be a cycle: the tests of the client start the server.
 */
const INCLUDED: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  etcd: { "./client": "etcd-client" },
};

/** Returns packages of the workspace with all packages of the workspace that they need, by the names of their folders. */
export async function withDependencies(folders: readonly string[], known = new Set<string>()): Promise<Set<string>> {
  for (const folder of folders) {
    if (known.has(folder)) continue;
    known.add(folder);
    const { dependencies = {} } = await readManifest(join(ROOT, "packages", folder));
    const needed = Object.keys(dependencies).filter((name) => name.startsWith("@keelson/"));
    await withDependencies([...needed.map((name) => name.slice(9)), ...Object.values(INCLUDED[folder] ?? {})], known);
  }
  return known;
}

export const readManifest = async (directory: string): Promise<Manifest> =>
  JSON.parse(await readFile(join(directory, "package.json"), "utf8")) as Manifest;

/** Reads a library of the workspace. */
export async function readLibrary(folder: string): Promise<Library> {
  const directory = join(ROOT, "packages", folder);
  const manifest = { ...(await readManifest(directory)), version: VERSION };
  const sources = Object.entries(manifest.exports)
    .filter(isForAll)
    .map(([path, source]) => [path, join(directory, source)] as const);
  for (const [path, other] of Object.entries(INCLUDED[folder] ?? {})) {
    sources.push([path, join(ROOT, "packages", other, "src/index.ts")]);
  }
  const entries = sources.map(([path, source]) => ({ path, source, name: path === "." ? "index" : path.slice(2) }));
  return { folder, manifest, entries };
}
