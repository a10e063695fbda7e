import { accessSync, constants, statSync } from "node:fs";
import { delimiter, join } from "node:path";

/** Returns the first executable file of a name in a list of directories such as `PATH`. An absolute name is only checked. */
export function findOnPath(name: string, path: string): string | undefined {
  const candidates = name.startsWith("/") ? [name] : path.split(delimiter).map((directory) => join(directory, name));
  return candidates.find(isExecutable);
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    // As in a shell, the search continues after any error.
    return false;
  }
}
