// Where the files of a repository are on a disk.
import { opendir } from "node:fs/promises";
import { join } from "node:path";
import { ignoreMissing } from "@keelson/host/optional";
import { checkId } from "../core/paths.ts";
import type { WorkOrder } from "../worker/work.ts";

/** The directory of a repository in which files wait until they are complete. restic ignores it. */
export const UPLOADS = ".uploads";

/** Returns the directory of one of this server's repositories, or of the temporary repository that `fetch` fills. */
export function findRepository(
  { repositoryDirectory, operationDirectory }: Pick<WorkOrder, "repositoryDirectory" | "operationDirectory">,
  name: string,
  isFetched: boolean,
): string {
  checkId(name);
  return isFetched ? join(operationDirectory, "fetched", name) : join(repositoryDirectory, name);
}

export function findFile(repository: string, type: string, name: string): string {
  return join(repository, type, type === "data" ? name.slice(0, 2) : "", name);
}

/** Yields the files below a directory of a repository. The name of each is the SHA-256 of its content. */
export async function* listFiles(directory: string): AsyncGenerator<{ readonly name: string; readonly path: string }> {
  for await (const entry of (await opendir(directory).catch(ignoreMissing)) ?? []) {
    const path = join(directory, entry.name);
    if (entry.isDirectory()) yield* listFiles(path);
    else if (/^[0-9a-f]{64}$/.test(entry.name)) yield { name: entry.name, path };
  }
}
