// Docker Compose names a project after the directory as the shell shows it, whereas fleetctl follows symbolic links.
import { realpathSync } from "node:fs";
import { basename, relative, resolve } from "node:path";
import type { Project } from "@keelson/compose";
import { CommandError } from "../io.ts";

/** Returns the name of a directory as the shell shows it, or undefined if `PWD` is not the working directory. */
function nameAsShown(directory: string, shown: string | undefined, current: string): string | undefined {
  try {
    if (shown === undefined || realpathSync(shown) !== current) return undefined;
    return basename(resolve(shown, relative(current, resolve(current, directory))));
  } catch {
    return undefined;
  }
}

/**
 * Refuses a new project that Docker Compose calls something else. It would start without the data of that name.
 * @param nameWith returns the name that the project would have in a directory of another name
 * @throws CommandError
 */
export function requireClearName(
  { name, directory }: Pick<Project, "name" | "directory">,
  env: Readonly<Record<string, string | undefined>>,
  nameWith: (directoryName: string) => string,
  current = process.cwd(),
): void {
  const shown = nameAsShown(directory, env["PWD"], current);
  if (env["FLEETCTL_PROJECT"] || shown === undefined || shown === basename(resolve(current, directory))) return;
  const other = nameWith(shown);
  if (other !== name)
    throw new CommandError(
      `this directory is a symbolic link, so the project could be called ${other}, as in Docker Compose, or ${name}. Write "name: ${other}" at the top of the Compose file, or choose a name with -p`,
    );
}
