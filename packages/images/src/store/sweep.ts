import { rename, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { syncPath } from "@keelson/host/files";
import { ignoreMissing } from "@keelson/host/optional";
import { digestFileName } from "@keelson/oci";
import { readClaims, SWEEP } from "./claims.ts";
import { StoreFullError } from "./errors.ts";
import { asStoreError, isOwnerAlive, scratchName } from "./files.ts";
import { fileSize, layerFileName, type StoreLayout } from "./layout.ts";
import { findSubject } from "./origins.ts";
import type { Records } from "./records.ts";

/** Directories whose files are removed when no image needs them. */
const SWEPT = ["layers", "blobs"] as const;

/** Options of {@link sweep}. */
export interface SweepOptions {
  /** Returns the names of files that pods need in addition to those of images. */
  readonly alsoUsed: () => Promise<Iterable<string>>;
  /** Minimum age of the files to remove. */
  readonly graceMs: number;
  /** Names of the files to check. Default: all. */
  readonly only?: ReadonlySet<string>;
}

/** Removes layers and documents without an image, and files of crashed processes. Returns the number of bytes freed. */
export async function sweep(layout: StoreLayout, records: Records, options: SweepOptions): Promise<number> {
  const mark = join(layout.directory("tmp"), scratchName(SWEEP));
  await writeFile(mark, "", { flag: "wx" }).catch((error: unknown) => {
    // A sweep must work on a full disk, too.
    if (!(asStoreError(error) instanceof StoreFullError)) throw error;
  });
  try {
    return await sweepMarked(layout, records, options);
  } finally {
    await rm(mark, { force: true });
  }
}

async function sweepMarked(layout: StoreLayout, records: Records, options: SweepOptions): Promise<number> {
  await recoverTaken(layout, records, options);
  await removeScratch(layout);
  const needed = await neededFiles(layout, records, options);
  const taken: { place: string; scratch: string; name: string }[] = [];
  for (const directory of SWEPT) {
    for (const name of await layout.list(directory)) {
      const subject = findSubject(name);
      if (needed.has(subject) || (options.only !== undefined && !options.only.has(subject))) continue;
      const place = join(layout.directory(directory), name);
      if (!(await isOlderThan(place, options.graceMs))) continue;
      const scratch = join(layout.directory("tmp"), `${scratchName("taken")}.${directory}.${name}`);
      await rename(place, scratch).catch(ignoreMissing);
      taken.push({ place, scratch, name });
    }
  }
  if (taken.length === 0) return 0;
  // The claims are read only after the files were moved away: see Claim.
  const neededNow = await neededFiles(layout, records, options);
  let freed = 0;
  for (const { place, scratch, name } of taken) {
    if (neededNow.has(findSubject(name))) await putBack(scratch, place);
    else {
      freed += (await fileSize(scratch)) ?? 0;
      await rm(scratch, { force: true });
    }
  }
  for (const directory of SWEPT) await syncPath(layout.directory(directory));
  return freed;
}

async function neededFiles(layout: StoreLayout, records: Records, options: SweepOptions): Promise<Set<string>> {
  // The claims are read before the records: a pull that ends in between has written its record.
  const needed = await readClaims(layout);
  for (const record of await records.images()) {
    for (const diffId of record.diffIds) needed.add(layerFileName(diffId));
    needed.add(digestFileName(record.id)).add(digestFileName(record.manifest));
  }
  for (const name of await records.names()) needed.add(digestFileName(name.manifest));
  for (const name of await options.alsoUsed()) needed.add(name);
  return needed;
}

/** Moves files back that a crashed sweep had moved away and that are still needed. */
async function recoverTaken(layout: StoreLayout, records: Records, options: SweepOptions): Promise<void> {
  const names = (await layout.list("tmp")).filter((name) => name.startsWith("taken.") && !isOwnerAlive(name));
  if (names.length === 0) return;
  const needed = await neededFiles(layout, records, options);
  for (const scratchFile of names) {
    const match = /^taken\.[^.]+\.[^.]+\.(layers|blobs)\.(.+)$/.exec(scratchFile);
    const scratch = join(layout.directory("tmp"), scratchFile);
    const [, directory, name] = match ?? [];
    if (name !== undefined && needed.has(name)) await putBack(scratch, join(layout.root, directory ?? "", name));
    else await rm(scratch, { force: true });
  }
}

async function putBack(scratch: string, place: string): Promise<void> {
  // A pull may have stored the same content meanwhile, so this copy is superfluous.
  if ((await fileSize(place)) === undefined) await rename(scratch, place).catch(ignoreMissing);
  else await rm(scratch, { force: true });
}

/** Removes the temporary files of dead processes. */
export async function removeScratch(layout: StoreLayout): Promise<void> {
  for (const name of await layout.list("tmp")) {
    if (isOwnerAlive(name) || name.startsWith("taken.")) continue;
    await rm(join(layout.directory("tmp"), name), { force: true, recursive: true });
  }
}

async function isOlderThan(path: string, ageMs: number): Promise<boolean> {
  if (ageMs <= 0) return true;
  const found = await stat(path).catch(ignoreMissing);
  return found !== undefined && Date.now() - found.mtimeMs >= ageMs;
}
