import type { MachineEntity } from "@keelson/fleet/client";
import { CommandError, type Context } from "../io.ts";
import { namedLegend } from "../legend.ts";

/** Finds a machine by its name, its id or the start of its id. @throws CommandError */
export function findMachine(machines: readonly MachineEntity[], wanted: string): MachineEntity {
  const named = machines.filter((machine) => machine.name === wanted);
  const [machine, ...others] = named.length > 0 ? named : machines.filter(({ id }) => id.startsWith(wanted));
  if (machine === undefined) throw new CommandError(`there is no machine ${wanted} (see: fleetctl list-machines)`);
  if (others.length > 0) throw new CommandError("found more than one machine");
  return machine;
}

/** Finds the machine that the only argument names. @throws CommandError */
export async function oneMachine({ client }: Context, args: readonly string[]) {
  const [wanted = ""] = args;
  if (wanted === "" || args.length > 1) throw new CommandError("One machine must be provided");
  const machine = findMachine(await client.machines(), wanted);
  return { ...machine, label: `Machine ${namedLegend(machine.id, [machine])}` };
}

/** Runs `fleetctl cordon`. */
export async function cordon(context: Context, args: readonly string[]): Promise<number> {
  const { id, label } = await oneMachine(context, args);
  await context.client.cordon(id);
  context.io.out(`${label} cordoned\n`);
  return 0;
}

/** Runs `fleetctl uncordon`. The cordon of an update stays unless `isForced`, since that machine is about to reboot. */
export async function uncordon(context: Context, args: readonly string[], isForced: boolean): Promise<number> {
  const { client, io } = context;
  const { id, label, cordon: by } = await oneMachine(context, args);
  await client.uncordon(id);
  if (isForced) await client.uncordon(id, "update");
  else if (by?.update !== undefined) {
    throw new CommandError(
      `${label} stays cordoned until its update has ended. Check the update with osctl update status, or add --force to uncordon the machine now.`,
    );
  }
  io.out(`${label} uncordoned\n`);
  return 0;
}
