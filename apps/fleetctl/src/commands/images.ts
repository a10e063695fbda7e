import { formatAgo, formatBytes, spacedTable } from "@keelson/cli";
import { ImagePusher } from "@keelson/deploy";
import { ApiError } from "@keelson/fleet/client";
import { DEFAULT_PROJECT, SYNTAX } from "@keelson/services/definition";
import { CommandError, type Context } from "../io.ts";
import { Progress } from "../progress.ts";

/** Returns a pusher that prints to standard error. */
export function createPusher({ io, services, env }: Context, isDryRun = false): ImagePusher {
  const progress = new Progress(io, true);
  const say = (line: string) => {
    progress.clear();
    io.err(line);
  };
  return new ImagePusher({
    services,
    env,
    signal: io.signal,
    isDryRun,
    say,
    showProgress: (line) => progress.show(line),
  });
}

/** Returns the project of `-p`, or else that of the credential, or else the default one. */
function chooseProject({ env }: Context, given: string | undefined): string {
  const project = given ?? (env["FLEETCTL_PROJECT"] || DEFAULT_PROJECT);
  if (!SYNTAX.name.test(project)) throw new CommandError(`${JSON.stringify(project)} is not the name of a project`);
  return project;
}

/** Runs `fleetctl image push`. */
export async function pushImages(
  context: Context,
  sources: readonly string[],
  flags: { readonly project: string | undefined; readonly name: string | undefined },
): Promise<number> {
  if (flags.name !== undefined && sources.length > 1) throw new CommandError("--name needs a single image");
  const [project, pusher] = [chooseProject(context, flags.project), createPusher(context)];
  for (const source of sources) context.io.out(`${(await pusher.push(project, source, flags.name)).image}\n`);
  return 0;
}

/** Runs `fleetctl image ls`. */
export async function listImages({ io, services }: Context, isJson: boolean): Promise<number> {
  const { images, servers } = await services.call("listImages", {});
  const rows = images
    .map(({ project, name, image, sizeBytes, pushedMs, copies }) => [
      project,
      name,
      /@\w+:(\w{12})/.exec(image)?.[1] ?? "",
      formatBytes(sizeBytes),
      formatAgo(Date.now() - pushedMs),
      `${copies} of ${servers}`,
    ])
    .sort((a, b) => a.join(" ").localeCompare(b.join(" ")));
  const header = ["PROJECT", "IMAGE", "DIGEST", "SIZE", "PUSHED", "SERVERS"];
  io.out(isJson ? `${JSON.stringify(images, null, 2)}\n` : spacedTable([header, ...rows]));
  return 0;
}

/** Removes the names of images that a deploy has replaced, so that no later deploy returns to them. */
export async function removeSuperseded(
  { services }: Context,
  images: readonly { readonly project: string; readonly name: string }[],
): Promise<void> {
  for (const { project, name } of images)
    await services.call("removeImage", { project, name }).catch((error: unknown) => {
      // Another deploy has been faster.
      if (!(error instanceof ApiError && error.status === 404)) throw error;
    });
}

/** Runs `fleetctl image rm`. */
export async function removeImages(
  context: Context,
  names: readonly string[],
  given: string | undefined,
): Promise<number> {
  for (const name of names) {
    await context.services.call("removeImage", { project: chooseProject(context, given), name });
    context.io.out(`Removed ${name}\n`);
  }
  return 0;
}
