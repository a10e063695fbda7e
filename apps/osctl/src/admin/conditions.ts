import { type FleetClient, formatCondition, type HealthCondition, isProblem } from "@keelson/fleet/client";
import { formatErrorChain } from "@keelson/types";
import type { Io } from "../io.ts";
import { printable } from "../terminal.ts";

/** Prints the conditions of the cluster that `isShown` does not cover. Returns whether there is a problem, or the list cannot be read. */
export async function reportConditions(
  io: Pick<Io, "err">,
  fleet: Pick<FleetClient, "conditions">,
  isShown: (condition: HealthCondition) => boolean,
): Promise<boolean> {
  try {
    const conditions = (await fleet.conditions())?.filter((one) => !isShown(one)) ?? [];
    for (const one of conditions)
      io.err(`${isProblem(one) ? "Error" : "Warning"}: ${printable(formatCondition(one))}\n`);
    return conditions.some(isProblem);
  } catch (error) {
    io.err(`Error: the services and backups could not be checked: ${printable(formatErrorChain(error))}\n`);
    return true;
  }
}
