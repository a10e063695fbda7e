import { randomBytes } from "node:crypto";
import { lstat, mkdir, readdir, readFile, readlink, rename, rm, symlink, writeFile } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { syncPath } from "@keelson/host/files";
import { ignoreMissing, listOptional } from "@keelson/host/optional";
import { isProcessAlive } from "@keelson/linux";
import { ImageBuildError } from "./errors.ts";

/**
 * Each built image has its own directory, and the output path links to the newest. A build thus never changes the image of a running VM or container.
 * Old images are removed when they are not pinned.
 */
export function storeOf(output: string): string {
  return join(dirname(output), `.${basename(output)}-store`);
}

/** @throws {ImageBuildError} when `output` exists and is not a link */
export async function checkOutput(output: string): Promise<void> {
  const stat = await lstat(output).catch(ignoreMissing);
  if (stat === undefined || stat.isSymbolicLink()) return;
  throw new ImageBuildError(`${output} is in the way: the output of osctl build is a link; remove it or name another`);
}

/** Links `output` to a complete image atomically. */
export async function publish(image: string, output: string): Promise<void> {
  await checkOutput(output);
  const link = `${output}.${process.pid}`;
  await rm(link, { force: true });
  await symlink(join(basename(storeOf(output)), basename(image)), link);
  await rename(link, output);
  await syncPath(dirname(output));
  await removeUnused(output);
}

/** Removes old images that no running process has pinned, and files of crashed builds. */
async function removeUnused(output: string): Promise<void> {
  const store = storeOf(output);
  const current = basename(await readlink(output));
  const key = await builtKey(output);
  for (const name of await readdir(store)) {
    const image = join(store, name);
    // Another process has built the same image at the same time, and may be about to pin it.
    if (key !== undefined && !name.includes(".work-") && (await builtKey(image)) === key) continue;
    if (name === current || (await usersOf(image)).some((pid) => isProcessAlive(pid))) continue;
    const builder = /\.work-(\d+)$/.exec(name)?.[1];
    if (builder !== undefined && isProcessAlive(Number(builder))) continue;
    await rm(image, { recursive: true, force: true });
  }
}

async function usersOf(image: string): Promise<number[]> {
  const names = await listOptional(join(image, "users"));
  return names.map((name) => Number.parseInt(name, 10));
}

/** An image that is not removed until this is disposed. */
export interface PinnedImage extends AsyncDisposable {
  /** Directory of the image, not the link. */
  readonly directory: string;
}

/** Pins the current image of `output`. @throws {ImageBuildError} when there is none */
export async function pinImage(output: string): Promise<PinnedImage> {
  const target = await readlink(output).catch((cause: unknown) => {
    throw new ImageBuildError(`no image in ${output}: run osctl build`, {}, { cause });
  });
  const directory = resolve(dirname(output), target);
  const user = join(directory, "users", `${process.pid}-${randomBytes(4).toString("hex")}`);
  await mkdir(dirname(user), { recursive: true });
  await writeFile(user, "");
  return {
    directory,
    async [Symbol.asyncDispose]() {
      await rm(user, { force: true });
    },
  };
}

/** Returns the key of the current image of `output`, or undefined. */
export async function builtKey(output: string): Promise<string | undefined> {
  try {
    const manifest = JSON.parse(await readFile(join(output, "manifest.json"), "utf8")) as { inputs?: { key?: string } };
    return manifest.inputs?.key;
  } catch {
    return undefined; // There is no image, or a power cut after the build left it incomplete.
  }
}
