import { rename, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { createFile, type FileContent, makeDirectories, syncPath } from "@keelson/host/files";

/**
 * Writes a whole file, whose directories are created. An interrupted attempt leaves a file that the next one removes.
 *
 * @param prepare sets the owner of the new file before it gets its name
 */
export async function writeWhole(
  path: string,
  content: FileContent,
  mode: number,
  prepare?: (temporary: string) => Promise<void>,
): Promise<void> {
  const temporary = join(dirname(path), ".ignition-new");
  await makeDirectories(dirname(path));
  await rm(temporary, { force: true });
  await createFile(temporary, content, { mode, syncDirectory: false });
  if (prepare !== undefined) {
    await prepare(temporary);
    await syncPath(temporary);
  }
  await rename(temporary, path);
  await syncPath(dirname(path));
}
