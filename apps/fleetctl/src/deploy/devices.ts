// A volume with a device, such as an NFS share, is mounted by a global unit that starts before the deploy.
import { hashOfUnit } from "@keelson/fleet/client";
import { hashOptions, parseRequirements, parseUnitName, type UnitOption } from "@keelson/unit";
import { isUnsupported } from "../if-unanswered.ts";
import { CommandError, type Context } from "../io.ts";
import { waitForGlobal } from "../wait-global.ts";

interface MountUnit {
  readonly name: string;
  readonly options: readonly UnitOption[];
}

/** Refuses to replace such a unit, or to start one that would cover a local volume. @throws CommandError */
export async function checkDevices(
  context: Context,
  needed: readonly MountUnit[],
  forgetData: readonly string[] = [],
): Promise<void> {
  for (const { name, options } of needed) {
    const unit = await context.client.unit(name);
    if (unit === undefined) await checkMountPoints(context, { name, options }, forgetData);
    else if (hashOfUnit(unit) !== hashOptions(options))
      throw new CommandError(
        `${name} differs from its .volume file, and replacing it would stop all its users: name a new volume, or destroy that unit first`,
      );
  }
}

/** @throws CommandError */
async function checkMountPoints({ services }: Context, unit: MountUnit, forgetData: readonly string[]): Promise<void> {
  const { mountPoints = [] } = parseRequirements(unit.options, parseUnitName(unit.name)).requirements;
  const { volumes } = await services.call("listVolumes", {}).catch((error: unknown) => {
    if (isUnsupported(error)) return { volumes: [] };
    throw error;
  });
  // A directory without an id has never been a service's volume. It may be an earlier mount point.
  const stored = volumes.filter(({ id, state }) => id !== undefined && state !== "removed");
  const covered = stored.find(({ name, path }) => mountPoints.includes(path) && !forgetData.includes(name));
  if (covered !== undefined)
    throw new CommandError(
      `${unit.name} would mount a device over the data in the volume ${covered.name} on ${covered.machine}. Copy the data to the device first. If you have done that or do not need the data, deploy with --forget-data ${covered.name}`,
    );
}

/** Starts the units that `checkDevices` has accepted. */
export async function mountDevices(context: Context, needed: readonly MountUnit[]): Promise<void> {
  for (const { name, options } of needed) {
    await context.client.createUnit(name, options, "launched");
    await waitForGlobal(context, name, "launched", { isBlocking: true, attempts: 0 });
  }
}
