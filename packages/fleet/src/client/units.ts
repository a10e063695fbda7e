import { setTimeout } from "node:timers/promises";
import { hashOptions } from "@keelson/unit";
import type { UnitEntity } from "../api/entities.ts";
import type { DesiredState } from "../core/model.ts";
import { ApiError } from "../errors.ts";
import type { FleetClient } from "./client.ts";

const POLL_MS = 250;

/** Returns the hash of a unit's file, also for a client that may not read it. */
export function hashOfUnit({ options, hiddenHash }: Pick<UnitEntity, "options" | "hiddenHash">): string {
  return hiddenHash ?? hashOptions(options);
}

/** Stops a unit and schedules it on another machine, so that it never runs twice. If that fails or is aborted, the engine chooses a machine. @throws ApiError */
export async function moveUnit(
  client: FleetClient,
  name: string,
  machineID: string,
  signal: AbortSignal,
): Promise<void> {
  const why = await client.why(name);
  if (why === undefined) throw new ApiError(404, `unit ${name} does not exist`);
  const { desiredState, machineID: home } = why;
  if (home === undefined) throw new ApiError(409, `unit ${name} is on no single machine (see: fleetctl why ${name})`);
  if (home === machineID) return;
  const refusal = why.machines.find(({ id }) => id === machineID)?.refusal;
  if (refusal !== undefined) throw new ApiError(409, `unit ${name} may not run there: ${refusal}`);
  await interrupt(client, name, { during: "inactive", after: desiredState }, async () => {
    const isGone = async () =>
      (await client.unit(name))?.machineID === undefined && (await client.states({ unitName: name })).length === 0;
    await until(isGone, signal);
    await client.placeUnit(name, machineID, desiredState);
  });
}

/** Stops a unit on its machine and starts it again. @throws ApiError */
export async function restartUnit(client: FleetClient, name: string, signal: AbortSignal): Promise<void> {
  await interrupt(client, name, { during: "loaded", after: "launched" }, async () => {
    await until(async () => (await client.unit(name))?.currentState !== "launched", signal);
  });
}

/** Gives a unit another desired state for some work. Also after a timeout or Ctrl-C it does not stay stopped. */
async function interrupt(
  client: FleetClient,
  name: string,
  { during, after }: { readonly during: DesiredState; readonly after: DesiredState },
  work: () => Promise<void>,
): Promise<void> {
  await client.setDesiredState(name, during);
  try {
    await work();
  } finally {
    await client.setDesiredState(name, after);
  }
}

async function until(isDone: () => Promise<boolean>, signal: AbortSignal): Promise<void> {
  while (!(await isDone())) await setTimeout(POLL_MS, undefined, { signal });
}
