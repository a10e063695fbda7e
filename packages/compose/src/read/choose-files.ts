// Finds the files that `docker compose` reads when it runs in a directory without -f.
import { delimiter, isAbsolute, join } from "node:path";
import { ComposeError } from "../report.ts";
import type { Lookup } from "./variables.ts";

/** Compose takes the first name that exists of each list. */
const USUAL = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];
const OVERRIDES = [
  "compose.override.yml",
  "compose.override.yaml",
  "docker-compose.override.yml",
  "docker-compose.override.yaml",
];

export class NoComposeFileError extends ComposeError {}

/** Returns a path that a variable names for a command in a directory. */
export const locate = (directory: string, path: string): string => (isAbsolute(path) ? path : join(directory, path));

/** Returns the files in `COMPOSE_FILE`, or else the usual file and its override file. @throws ComposeError */
export function chooseFiles(directory: string, lookup: Lookup, isFile: (path: string) => boolean): string[] {
  const listed = lookup("COMPOSE_FILE");
  if (listed !== undefined)
    return listed.split(lookup("COMPOSE_PATH_SEPARATOR") || delimiter).map((name) => {
      if (isFile(locate(directory, name))) return locate(directory, name);
      throw new ComposeError(
        `COMPOSE_FILE names ${JSON.stringify(name)}, which is not a file in ${directory}: correct the variable in .env or in the environment`,
      );
    });
  const [usual, override] = [USUAL, OVERRIDES].map((names) => names.map((name) => join(directory, name)).find(isFile));
  if (usual === undefined) throw new NoComposeFileError(`${directory} has no compose.yaml`);
  return override === undefined ? [usual] : [usual, override];
}
