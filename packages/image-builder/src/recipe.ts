import { chmod, mkdir, readdir, readFile, symlink, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { IMAGE_ARGUMENTS_PATH } from "@keelson/boot";
import { checkout, loadCommit, pullLocal } from "@keelson/ostree";
import { accountsOf } from "./accounts.ts";
import { buildInfoOf } from "./build-info.ts";
import { openBuildRepo } from "./build-repo.ts";
import type { ImageDefinition } from "./definition.ts";
import { makeDisk } from "./disk.ts";
import { EXTENSIONS_DIRECTORY } from "./extension.ts";
import { KEYS_DIRECTORY } from "./keys.ts";
import type { Located } from "./notes.ts";
import { prepareParts, type SourceOptions } from "./prepare.ts";
import { type ImageNode, nodeAt } from "./programs.ts";
import { silentProgress } from "./progress.ts";
import { listFiles, readTexts, versionOf } from "./read-commit.ts";

/** What the next version takes over from a published one. With its packages and its source, it gives that version again. */
export interface Recipe {
  readonly options: Pick<SourceOptions, "accounts" | "extensions" | "kernelArguments" | "trust"> & {
    readonly node: ImageNode;
  };
  /** Time of the commit, in seconds since 1970. */
  readonly time: number;
}

/** Reads a version, and writes its Node, keys and extensions below a directory. `definition` has the arguments that are not the operator's. */
export async function readRecipe(
  version: Located,
  directory: string,
  definition: Pick<ImageDefinition, "kernelArguments">,
): Promise<Recipe> {
  const info = await buildInfoOf(...version);
  const defaults = definition.kernelArguments.split(" ");
  const others = (await argumentsOf(version)).split(" ").filter((word) => !defaults.includes(word));
  const options = {
    node: await nodeAt(await extractNode(version, directory)),
    accounts: await accountsOf(...version),
    extensions: await extractFiles(version, EXTENSIONS_DIRECTORY, directory),
    trust: await extractFiles(version, KEYS_DIRECTORY, directory, (name) => name.endsWith(".pub")),
    kernelArguments: info === undefined ? others.join(" ") || undefined : info.kernelArguments,
  };
  return { options, time: (await loadCommit(...version)).timestamp };
}

/** Copies the Node of a version to a directory, and returns its path. */
export async function extractNode(version: Located, directory: string): Promise<string> {
  const [node = ""] = await extractFiles(version, "usr/lib/keelson", directory, (name) => name === "node");
  await chmod(node, 0o755);
  return node;
}

/** Writes `disk.img` and `vmlinuz` of a published version to a directory. Its boot loaders are those of `options`. */
export async function makeDiskOf(
  version: Located,
  directory: string,
  options: SourceOptions,
): Promise<{ readonly busybox: string; readonly bootOptions: string }> {
  const [repo, checksum] = version;
  const parts = await prepareParts({ ...options, progress: silentProgress });
  await using built = await openBuildRepo(parts.cacheDir);
  await pullLocal(built, repo, { commits: [checksum], signal: options.signal });
  await mkdir(directory, { recursive: true });
  const modules = join(directory, "modules");
  await checkout(built, checksum, modules, { mode: "hardlink", subpath: "/usr/lib/modules", fsync: false });
  const [kernel = ""] = await readdir(modules);
  await symlink(parts.base.rootfs, join(directory, "rootfs"));
  const published = {
    ...parts,
    version: (await versionOf(...version)) ?? "",
    base: { ...parts.base, kernel: join(modules, kernel, "vmlinuz") },
    definition: { ...parts.definition, kernelArguments: await argumentsOf(version) },
  };
  const disk = await makeDisk(published, directory, {
    checksum,
    initramfs: await readFile(join(modules, kernel, "initramfs.img")),
  });
  return { busybox: parts.base.busybox, bootOptions: disk.options };
}

async function argumentsOf(version: Located): Promise<string> {
  const [text = ""] = (
    await readTexts(...version, dirname(IMAGE_ARGUMENTS_PATH), (name) => name === basename(IMAGE_ARGUMENTS_PATH))
  ).values();
  return text.trim();
}

/** Copies files of a directory in a commit, and returns their paths. */
export async function extractFiles(
  [repo, commit]: Located,
  from: string,
  to: string,
  wanted = (_name: string) => true,
): Promise<string[]> {
  await mkdir(to, { recursive: true });
  const files = [...(await listFiles(repo, commit, from))].filter(([name]) => wanted(name));
  for (const [name, checksum] of files) await writeFile(join(to, name), (await repo.readFile(checksum)).content());
  return files.map(([name]) => join(to, name));
}
