import { readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { type FileContent, makeDirectories, replaceFile } from "@keelson/host/files";
import { pathExists } from "@keelson/host/optional";
import { buildInfoOf, readFact } from "./build-info.ts";
import { copyDebs, lockOf } from "./debs.ts";
import type { Located, ReleaseNotes } from "./notes.ts";
import type { Progress } from "./progress.ts";
import { SBOM_FILE } from "./sbom.ts";
import { keptSource } from "./source.ts";

// What the directory of an update server has for each version, beside its commit.

/** Keeps the Debian packages and the source archive of a commit, so that it can be built again when Debian has removed them. */
export async function keepInputs(built: Located, cacheDir: string, root: string, progress: Progress): Promise<void> {
  const lock = await lockOf(...built);
  if (lock === undefined) return;
  const missing = await copyDebs(lock, join(cacheDir, "debs"), join(root, "debs"));
  if (missing.length > 0)
    progress.warn(
      `${missing.length} Debian packages of this version are not in ${join(cacheDir, "debs")}, and are not kept`,
    );
  const source = (await buildInfoOf(...built))?.source;
  if (source === undefined || (await pathExists(keptSource(root, source)))) return;
  await writeBelow(keptSource(root, source), await readFile(keptSource(cacheDir, source)));
}

/** Writes the SBOM of a version, and its notes. */
export async function writeDocuments(
  built: Located,
  version: string,
  notes: ReleaseNotes,
  root: string,
): Promise<void> {
  const sbom = await readFact(...built, SBOM_FILE);
  if (sbom !== undefined) await writeBelow(join(root, "releases/sbom", `${version}.cdx.json`), sbom);
  await writeBelow(join(root, "releases/notes", `${version}.json`), `${JSON.stringify(notes, null, 2)}\n`);
}

async function writeBelow(path: string, content: FileContent): Promise<void> {
  await makeDirectories(dirname(path));
  await replaceFile(path, content);
}
