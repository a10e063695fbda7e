// A running container keeps a file that is moved away on its machine, but no new container can start without it.
import type { Origin } from "@keelson/compose";
import type { ServiceEntity } from "@keelson/services/client";
import { listVolumes } from "@keelson/services/definition";
import { ifUnanswered } from "../if-unanswered.ts";
import { CommandError, type Context } from "../io.ts";
import { lacksPath } from "./machine-paths.ts";

/**
 * Refuses to replace a running service whose revision lacks a path that came from Docker, as after `git mv`. If the new
 * revision failed, there would be nothing to revert to.
 * @throws CommandError
 */
export async function requireOriginPaths(
  context: Context,
  origin: Origin,
  services: readonly ServiceEntity[],
): Promise<void> {
  const units = await context.client.units().catch(ifUnanswered([]));
  for (const { name, volumes = [] } of services.filter(({ ready }) => ready > 0)) {
    // The volumes of a service include those of its earlier revisions.
    const replicas = units.filter((unit) => unit.name.startsWith(`${name}@`));
    const needed = replicas.flatMap((unit) => listVolumes(unit.options, unit.name)).map(({ path }) => path);
    const fromDocker = volumes.filter(({ path }) => origin.paths.some((one) => one.path === path));
    for (const volume of fromDocker.filter(({ path }) => needed.includes(path)))
      if (await lacksPath(context, volume.machine, volume.path))
        throw new CommandError(
          `${volume.path} is gone from ${volume.machine}, so the running version of ${name} could not start again if this deploy failed. Put it back until a version without it runs, or add --no-revert`,
        );
  }
}
