import { hashOfUnit } from "@keelson/fleet/client";
import { DEPLOY_SERVICES_MAX } from "@keelson/services/definition";
import { hashOptions } from "@keelson/unit";
import { type ReadOptions, readDefinitions } from "../deploy/definitions.ts";
import { type Following, follow } from "../deploy/follow.ts";
import { CommandError, type Context } from "../io.ts";
import { waitForGlobal } from "../wait-global.ts";

export interface DeployFlags extends Following, Omit<ReadOptions, "existing"> {
  readonly isDryRun: boolean;
  readonly mayRevert: boolean;
  readonly range: string | undefined;
}

/** Runs `fleetctl deploy`. One request starts the deploy; the cluster completes it also without this process. */
export async function deploy(context: Context, args: readonly string[], flags: DeployFlags): Promise<number> {
  const { io, client, services } = context;
  const { isDryRun, mayRevert, range, image } = flags;
  // `fleetctl deploy *` names these, too. Containers find them by themselves.
  const paths = [...new Set(args)].filter((path) => !/\.(?:volume|network|image)$/.test(path));
  if (paths.length === 0 || paths.length > DEPLOY_SERVICES_MAX)
    throw new CommandError(`a deploy has 1 to ${DEPLOY_SERVICES_MAX} .container or .service files`);
  if (image !== undefined && !/^[\w.:/@[\]-]+$/.test(image))
    throw new CommandError(`--image ${JSON.stringify(image)} is not the name of an image`);
  const existing = (await services.services()).map(({ name }) => name);
  const { definitions, needed } = await readDefinitions(io, paths, { ...flags, existing });
  const request = { services: definitions, mayRevert, range };
  if (isDryRun || needed.length > 0) {
    const planned = await services.deploy({ ...request, isDryRun: true });
    if (isDryRun) {
      await follow(context, planned, { isBlocking: false });
      io.out("dry run: nothing was changed\n");
      return 0;
    }
  }
  for (const { name, options } of needed) {
    const unit = await client.unit(name);
    if (unit !== undefined && hashOfUnit(unit) !== hashOptions(options))
      throw new CommandError(
        `${name} differs from its .volume file, and replacing it would stop all its users: name a new volume, or destroy that unit first`,
      );
    await client.createUnit(name, options, "launched");
    await waitForGlobal(context, name, "launched", { isBlocking: true, attempts: 0 });
  }
  return await follow(context, await services.deploy(request), flags);
}
