import { copyFile, mkdir, readdir, readFile, rm, stat, utimes, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { ifMissing, ignoreMissing, pathExists, readOptional } from "@keelson/host/optional";
import { keyOf } from "./cache-key.ts";
import type { NameAndVersion } from "./control.ts";
import { ImageBuildError } from "./errors.ts";
import { trimIcuData } from "./icu-data.ts";
import { makeDurably, moveDurably } from "./move-durably.ts";
import type { Progress } from "./progress.ts";
import { runTool } from "./run-tool.ts";

/** Apps in the image. `keelson` is missing because it runs on the operator's machine. */
export const IMAGE_APPS = [
  "crid",
  "etcd",
  "etcdctl",
  "etcdutl",
  "fleetd",
  "fleetctl",
  "ignition",
  "locksmithctl",
  "osctl",
  "rkt",
  "updated",
] as const;

/** Node as it is in an image. */
export interface ImageNode {
  readonly path: string;
  /** Such as v26.1.0. */
  readonly version: string;
}

/** Strips the workspace's Node. */
export function buildNode(repository: string, cacheDir: string, progress: Progress): Promise<ImageNode> {
  return stripNode(join(repository, "node_modules/node/bin/node"), cacheDir, progress);
}

/** Returns a Node that is stripped already. */
export async function nodeAt(path: string): Promise<ImageNode> {
  return { path, version: (await runTool([path, "--version"])).trim() };
}

/** Strips Node of symbols and of languages, and caches the result. `foreign` describes one that this host cannot run. */
export async function stripNode(
  source: string,
  cacheDir: string,
  progress: Progress,
  foreign?: { readonly version: string; readonly strip: string },
): Promise<ImageNode> {
  const info = await stat(source).catch((cause: unknown) => {
    throw new ImageBuildError(`no Node for the image at ${source}: run pnpm install`, {}, { cause });
  });
  const { version } = foreign ?? (await nodeAt(source));
  const path = join(cacheDir, `node-${keyOf(version, info.size, "strip", "english")}`);
  if (await pathExists(path)) return { path, version };
  progress.step(`strip Node ${version}`);
  await mkdir(cacheDir, { recursive: true });
  const temporary = `${path}.${process.pid}`;
  await copyFile(source, temporary);
  await runTool([foreign?.strip ?? "strip", temporary]);
  const stripped = await readFile(temporary);
  trimIcuData(stripped);
  await writeFile(temporary, stripped);
  await moveDurably(temporary, path);
  return { path, version };
}

/** A program of the image. */
export interface ProgramBundle {
  readonly name: string;
  readonly file: string;
  readonly bytes: number;
  /** The npm packages in it. */
  readonly packages: readonly NameAndVersion[];
}

export interface Programs {
  readonly directory: string;
  readonly bundles: readonly ProgramBundle[];
  /** Directories that belong to the bundle: native prebuilds, and chunks of split bundles. */
  readonly folders: readonly string[];
}

/** Number of source versions whose bundles are kept in the cache. More are kept while a build of another clone may read them. */
const KEPT_BUNDLES = 4;
const IN_USE_MS = 3_600_000;

/**
 * Bundles the apps, or returns the cached bundles if names, sizes and times of all source files are unchanged. The bundles are copied, since other
 * builds may overwrite the `dist` directories of the apps.
 */
export async function bundlePrograms(
  repository: string,
  cacheDir: string,
  progress: Progress,
  apps: readonly string[] = IMAGE_APPS,
): Promise<Programs> {
  const directory = join(cacheDir, `bundles-${await sourceKey(repository, apps)}`);
  if (!(await pathExists(directory))) {
    await makeDurably(directory, async (work) => {
      await bundleApps(repository, work, progress, apps);
      return directory;
    });
    await removeOldBundles(cacheDir);
  }
  const now = new Date();
  await utimes(directory, now, now);
  return await readBundles(directory);
}

async function bundleApps(
  repository: string,
  work: string,
  progress: Progress,
  apps: readonly string[],
): Promise<void> {
  let count = 0;
  for (const app of apps) {
    const appDir = join(repository, "apps", app);
    const packageJson = await readOptional(join(appDir, "package.json"));
    if (packageJson === undefined) continue;
    const bin = (JSON.parse(packageJson) as { bin?: Record<string, string> }).bin ?? {};
    const entries = Object.values(bin).map((file) => join(appDir, file));
    const missing = await Promise.all(entries.map(async (file) => !(await pathExists(file))));
    if (missing.includes(true)) {
      progress.warn(`${app} is left out: a program in its package.json does not exist`);
      continue;
    }
    progress.detail(`bundle ${app}`);
    await runTool([process.execPath, join(repository, "scripts/bundle.ts"), appDir, join(work, app)]);
    count++;
  }
  if (count === 0) throw new ImageBuildError(`no apps to bundle in ${join(repository, "apps")}`);
}

export async function readBundles(directory: string): Promise<Programs> {
  const bundles: ProgramBundle[] = [];
  const folders: string[] = [];
  for (const app of (await readdir(directory)).toSorted()) {
    for (const name of (await readdir(join(directory, app))).toSorted()) {
      const file = join(directory, app, name);
      if (name.endsWith(".mjs")) {
        const packages = JSON.parse((await readOptional(`${file}.packages.json`)) ?? "[]") as NameAndVersion[];
        const program = name.slice(0, -4);
        const archive = await stat(join(directory, app, `chunks/${program}.chunks`)).catch(ignoreMissing);
        bundles.push({ name: program, file, bytes: (await stat(file)).size + (archive?.size ?? 0), packages });
      }
      if (name === "prebuilds" || name === "chunks") folders.push(file);
    }
  }
  return { directory, bundles, folders };
}

/** Returns a hash of names, sizes and times of all files that a bundle may contain. */
async function sourceKey(repository: string, apps: readonly string[]): Promise<string> {
  const facts: unknown[] = [apps];
  const look = async (path: string) => {
    const info = await stat(path).catch(ignoreMissing);
    if (info?.isFile()) facts.push([path, info.size, info.mtimeMs]);
  };
  for (const group of ["apps", "packages"]) {
    for (const name of (await readdir(join(repository, group))).toSorted()) {
      const directory = join(repository, group, name);
      await look(join(directory, "package.json"));
      const files = await readdir(join(directory, "src"), { recursive: true }).catch(ifMissing([]));
      for (const file of files.toSorted((a, b) => (a < b ? -1 : 1))) await look(join(directory, "src", file));
    }
  }
  for (const file of [
    "scripts/bundle.ts",
    "scripts/bundle-plugins.ts",
    "scripts/chunk-archive.ts",
    "scripts/chunk-loader.ts",
    "scripts/mend-using.ts",
    "pnpm-lock.yaml",
    "node_modules/node/bin/node",
  ])
    await look(join(repository, file));
  return keyOf(facts);
}

async function removeOldBundles(cacheDir: string): Promise<void> {
  const names = (await readdir(cacheDir)).filter((name) => /^bundles-[0-9a-f]+$/.test(name));
  const aged = await Promise.all(names.map(async (name) => ({ name, ms: (await stat(join(cacheDir, name))).mtimeMs })));
  for (const { name, ms } of aged.toSorted((a, b) => b.ms - a.ms).slice(KEPT_BUNDLES))
    if (ms < Date.now() - IN_USE_MS) await removeTree(join(cacheDir, name));
}

/** Removes a directory recursively. */
export async function removeTree(path: string): Promise<void> {
  await rm(path, { recursive: true, force: true });
}
