// A restore keeps the old copy of a directory beside it. After a takeover from Docker, that can be inside a project.
import { glob } from "node:fs/promises";
import { join } from "node:path";
import { readOptional } from "@keelson/host/optional";
import { DeployError } from "./host.ts";

/** A search of the whole context would take long. */
const STORES = [".keelson-old", "*/.keelson-old", "*/*/.keelson-old"];

/** Refuses a context that would put old copies into an image. Its ignore file names only the current data. @throws DeployError */
export async function checkContext(context: string): Promise<void> {
  const [store] = await Array.fromAsync(glob(STORES, { cwd: context }));
  if (store === undefined) return;
  const path = join(context, ".dockerignore");
  const ignored = await readOptional(path);
  if (ignored?.includes(".keelson-")) return;
  throw new DeployError(
    `${join(context, store)} holds old copies of your data, which would end up in the image. Add the line **/.keelson-* to ${path}`,
  );
}
