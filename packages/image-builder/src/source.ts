import { hash } from "node:crypto";
import { cp, mkdtempDisposable, readFile, realpath, writeFile } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { replaceFile } from "@keelson/host/files";
import { pathExists } from "@keelson/host/optional";
import { makeDurably } from "./move-durably.ts";
import { buildNode, bundlePrograms, type ImageNode, nodeAt, type Programs, readBundles } from "./programs.ts";
import type { Progress } from "./progress.ts";
import { runTool } from "./run-tool.ts";

// An image is built from a clone, or from a source archive: the files of a clone that a build reads, with the programs bundled.

/** Name of the source archive in the package keelson-builder, beside its Node. */
export const SOURCE_ARCHIVE = "source.tar.gz";

const DIRECTORIES = ["image", "packages/pods/scripts", "packages/cri/scripts", "examples/postgres-pitr"];
const REPRODUCIBLE = [
  "--sort=name",
  "--mtime=@0",
  "--owner=0",
  "--group=0",
  "--numeric-owner",
  "--mode=u=rwX,go=rX,a-s",
  "--hard-dereference",
];

/** Keelson's own part of an image. */
export interface Source {
  /** Has `image/`. */
  readonly directory: string;
  readonly version: string;
  /** Time of the source, in seconds since 1970. */
  readonly epoch: number;
  /** SHA-256 of the archive; undefined for a clone. */
  readonly id: string | undefined;
  node(): Promise<ImageNode>;
  programs(): Promise<Programs>;
}

export function isSourceArchive(path: string): boolean {
  return path.endsWith(".tar.gz");
}

/** Returns the path at which the cache, or the directory of published versions, keeps a source archive. */
export function keptSource(directory: string, id: string): string {
  return join(directory, "sources", `${id}.tar.gz`);
}

/** Opens a clone, or unpacks a source archive in the cache. */
export async function openSource(path: string, cacheDir: string, progress: Progress): Promise<Source> {
  if (!isSourceArchive(path)) {
    return {
      ...(await describeSource(path)),
      directory: path,
      id: undefined,
      node: () => buildNode(path, cacheDir, progress),
      programs: () => bundlePrograms(path, cacheDir, progress),
    };
  }
  const archive = await readFile(path);
  const id = hash("sha256", archive);
  const directory = join(cacheDir, "sources", id);
  if (!(await pathExists(directory))) {
    await makeDurably(directory, async (work) => {
      await replaceFile(keptSource(cacheDir, id), archive);
      await runTool(["tar", "-C", work, "-xzf", keptSource(cacheDir, id)]);
      return directory;
    });
  }
  return {
    ...(JSON.parse(await readFile(join(directory, "source.json"), "utf8")) as Pick<Source, "version" | "epoch">),
    directory,
    id,
    node: () => nodeAt(join(dirname(path), "node")),
    programs: () => readBundles(join(directory, "bundles")),
  };
}

/** Writes a source archive. Equal sources give equal files. */
export async function packSource(source: Source, file: string): Promise<void> {
  await using work = await mkdtempDisposable(`${file}.work-`);
  await writeFile(join(work.path, "source.json"), JSON.stringify({ version: source.version, epoch: source.epoch }));
  await cp((await source.programs()).directory, join(work.path, "bundles"), { recursive: true });
  await runTool([
    "tar",
    ...REPRODUCIBLE,
    "-czf",
    file,
    "-C",
    source.directory,
    ...DIRECTORIES,
    "-C",
    work.path,
    "source.json",
    "bundles",
  ]);
}

/** Returns version and time of the source, from git if possible, so that equal commits give equal images. */
async function describeSource(repository: string): Promise<{ epoch: number; version: string }> {
  const { version } = JSON.parse(await readFile(join(repository, "package.json"), "utf8")) as { version: string };
  // Git refuses root the clone of another user. The build runs programs of this clone in any case.
  const trusted = ["-c", `safe.directory=${await realpath(repository)}`, "-C", repository];
  const git = await runTool(["git", ...trusted, "log", "-1", "--format=%ct %h"]).catch(() => "0 unknown");
  const [time = "0", commit = "unknown"] = git.trim().split(" ");
  return { epoch: Number(time), version: `${version}+${commit}` };
}

/** Returns the default version of a build, such as `0.1.0+1a2b3c4`. */
export async function sourceVersion(repository: string): Promise<string> {
  return (await describeSource(resolve(repository))).version;
}
