import { existsSync } from "node:fs";
import { arrayDevice, createArrayCommand, mustCreateArray, parseMembership } from "../../core/disks/array.ts";
import type { Raid } from "../../core/schema.ts";
import { claim, type Device, settle } from "./device.ts";
import { type DiskContext, runProgram } from "./program.ts";
import type { DiskSteps } from "./steps.ts";

/** Creates an array, unless it exists, and starts it. */
export async function createArray(
  raid: Raid,
  devices: readonly Device[],
  steps: DiskSteps,
  context: DiskContext,
): Promise<void> {
  const paths = devices.map(({ path }) => path);
  const examine = async (path: string) =>
    parseMembership((await runProgram(["mdadm", "--examine", "--export", path], context, { check: false })).stdout);
  const members = await Promise.all(paths.map(examine));
  const array = arrayDevice(raid);
  await steps.run(`array ${raid.name}`, raid, devices, {
    used: devices.filter((_, i) => members[i] !== undefined),
    isThere: !members.includes(undefined),
    mustCreate: () => mustCreateArray(raid, members),
    async act(isNew) {
      if (!isNew) return;
      for (const device of devices) await claim(device.name, device.sys, context);
      context.log(`${array}: new array of ${devices.map(({ name }) => name).join(", ")}`);
      await runProgram(createArrayCommand(raid, paths), context);
      await settle({ path: array }, context);
    },
  });
  // After a restart, udev may not have assembled it.
  if (!existsSync(array)) await runProgram(["mdadm", "--assemble", "--run", array, ...paths], context);
}
