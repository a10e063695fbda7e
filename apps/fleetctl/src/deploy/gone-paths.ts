// A running container keeps a file that is moved away on its machine, but no new container can start without it.
import { lstat } from "node:fs/promises";
import type { Origin } from "@keelson/compose";
import { isMissing, readOptional } from "@keelson/host/optional";
import type { ServiceEntity } from "@keelson/services/client";
import { listVolumes } from "@keelson/services/definition";
import { ifUnanswered } from "../if-unanswered.ts";
import { CommandError, type Context } from "../io.ts";
import { inspectPaths } from "./machine-paths.ts";

type Volume = NonNullable<ServiceEntity["volumes"]>[number];

/** fleetd cannot see the home directories, where many projects are. So this computer looks for itself if it can. */
async function isGone(context: Context, { path, machine }: Volume, here: string | undefined): Promise<boolean> {
  if (machine === here) return await lstat(path).then(() => false, isMissing);
  const found = await inspectPaths(context, [path]);
  return found.some((one) => one.machine.name === machine && one.exists === false);
}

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
  const id = (await readOptional("/etc/machine-id"))?.trim();
  const machines = await context.client.machines().catch(ifUnanswered([]));
  const here = machines.find((machine) => machine.id === id)?.name;
  const units = await context.client.units().catch(ifUnanswered([]));
  for (const { name, volumes = [] } of services.filter(({ ready }) => ready > 0)) {
    // The volumes of a service include those of its earlier revisions.
    const replicas = units.filter((unit) => unit.name.startsWith(`${name}@`));
    const needed = replicas.flatMap((unit) => listVolumes(unit.options, unit.name)).map(({ path }) => path);
    const fromDocker = volumes.filter(({ path }) => origin.paths.some((one) => one.path === path));
    for (const volume of fromDocker.filter(({ path }) => needed.includes(path)))
      if (await isGone(context, volume, here))
        throw new CommandError(
          `${volume.path} is gone from ${volume.machine}, so the running version of ${name} could not start again if this deploy failed. Put it back until a version without it runs, or add --no-revert`,
        );
  }
}
