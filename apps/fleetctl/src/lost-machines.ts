import { isProblem } from "@keelson/fleet/client";
import { ifUnanswered } from "./if-unanswered.ts";
import type { Context } from "./io.ts";

/** The cluster completes a command without a lost machine. If that machine is only cut off, it goes on as before. */
export async function warnOfLostMachines({ io, client }: Context): Promise<void> {
  const conditions = (await client.conditions().catch(ifUnanswered(undefined))) ?? [];
  for (const { name } of conditions.filter((one) => one.type === "MachineLost" && isProblem(one)))
    io.err(
      `WARNING: this command cannot reach ${name}. If that machine is still running, it keeps its containers, ports and access lists until it is back (see: fleetctl status)`,
    );
}
