import { NO_DOCKER_ADVICE, type UnitStateEntity } from "@keelson/fleet/client";
import { CommandError, type Context } from "./io.ts";

/** Number of journal lines in the error. With `Restart=` the last five are systemd's. */
const LINES = 20;
const JOURNAL_TIMEOUT_MS = 5_000;

/** Creates the error for a unit that did not become active, with the end of its journal. `what` is such as `failed`. */
export async function startError(
  { client, io }: Context,
  { name, machineID }: UnitStateEntity,
  what: string,
): Promise<CommandError> {
  const lines: string[] = [];
  try {
    const signal = AbortSignal.any([io.signal, AbortSignal.timeout(JOURNAL_TIMEOUT_MS)]);
    for await (const line of client.journal(name, { lines: LINES, machineID, signal })) lines.push(`  ${line}`);
  } catch {
    // The failure is reported without them.
  }
  const first = `Error waiting for units: unit ${name} ${what} (see: fleetctl journal ${name})`;
  const isWithoutDocker = lines.some((line) => line.includes("/docker: No such file"));
  return new CommandError([first, ...lines, ...(isWithoutDocker ? [NO_DOCKER_ADVICE] : [])].join("\n"));
}

/** Returns the sentence for a unit whose last start on a machine has failed, also if `Restart=` begins further ones; undefined for others. */
export function failureOf({ name, machineID, ...state }: UnitStateEntity): string | undefined {
  if (state.systemdActiveState !== "failed" && !state.systemdSubState.startsWith("auto-restart")) return undefined;
  return `it failed (see: fleetctl journal --machine ${machineID.slice(0, 8)} ${name})`;
}
