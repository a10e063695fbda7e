// Checks the files of a service. Root writes them on the machine, and then mounts the archives over some of them.

import type { FileEntries, Runtime } from "@keelson/service-records/schemas";
import { isWithin } from "../../data/core/volumes.ts";

/** The files of a service, as its request or its revision lists them. */
export interface Delivery {
  readonly files: FileEntries;
  readonly archives?: Runtime["archives"];
}

/** A secret that becomes a variable. `rt-secrets` pastes the file into the container's config.json. */
const VARIABLE_TEXT = /^secrets\/[^/]+\/text$/;

/** Reports whether a text stays a single string when it is put between quotes in a JSON document. */
function fitsInString(text: string): boolean {
  try {
    JSON.parse(`"${text}"`);
    return true;
  } catch {
    return false;
  }
}

/**
 * Returns what is wrong with the files of a service, or undefined. If nothing is, each listed path exists on the
 * machine without a symbolic link on the way to it: entries cannot be links, and none lies inside an archive.
 */
export function explainFiles(
  { files, archives = [] }: Delivery,
  decode: (base64: string) => string,
): string | undefined {
  for (const archive of archives) {
    const hidden = files.find(({ path }) => path !== archive.path && isWithin(path, archive.path));
    if (hidden !== undefined) return `the file ${JSON.stringify(hidden.path)}, which lies inside an archive`;
  }
  for (const { path, data } of files)
    if (VARIABLE_TEXT.test(path) && data !== undefined && !fitsInString(decode(data)))
      return `the variable in ${JSON.stringify(path)}, which is not escaped as a JSON string`;
  return undefined;
}
