// The Compose project of a directory, as `fleetctl deploy .` would name it.
import { CoreError } from "@keelson/types";
import { CommandError, type Context } from "./io.ts";

/** Returns undefined for a directory without a project. @throws CoreError for a file that cannot be read */
async function readName({ env, projectName }: Context, path: string | undefined): Promise<string | undefined> {
  // These modules are loaded only here, because most commands do not need them.
  if (projectName !== undefined) return (await import("@keelson/services/definition")).shortenName(projectName);
  const { readProjectName } = await import("@keelson/deploy");
  const name = readProjectName(env, path ?? ".");
  return path === undefined ? (name ?? (env["COMPOSE_PROJECT_NAME"] || env["FLEETCTL_PROJECT"] || undefined)) : name;
}

/** Returns the project of the current directory, if it has one whose name can be read. */
export async function findLocalProject(
  context: Context,
  onProblem?: (message: string) => void,
): Promise<string | undefined> {
  try {
    return await readName(context, undefined);
  } catch (error) {
    if (!(error instanceof CoreError)) throw error;
    onProblem?.(error.message);
    return undefined;
  }
}

/** Reports whether `-p` or the current directory names a project. @throws CoreError for a file that cannot be read */
export const hasLocalProject = async (context: Context): Promise<boolean> =>
  (await readName(context, undefined)) !== undefined;

/** Returns the project of a Compose file or directory, by default that of the current directory. @throws CommandError, CoreError */
export async function requireLocalProject(context: Context, path: string | undefined): Promise<string> {
  const name = await readName(context, path);
  if (name !== undefined) return name;
  throw new CommandError(
    `${path ?? "this directory"} has no Compose file. Name a project or a service (see: fleetctl list-services).`,
  );
}
