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

/** Options of {@link moveUnit}. */
export interface MoveOptions {
  /** Whether the unit may start with empty volumes, also on its own machine. Otherwise its volumes must exist on the new one. */
  readonly forgetData?: boolean;
}

/** Stops a unit and schedules it on another machine, so that it never runs twice. If that fails or is aborted, the engine chooses a machine. @throws ApiError */
export async function moveUnit(
  client: FleetClient,
  name: string,
  machineID: string,
  signal: AbortSignal,
  { forgetData = false }: MoveOptions = {},
): Promise<void> {
  const why = await client.why(name);
  if (why === undefined) throw new ApiError(404, `unit ${name} does not exist`);
  const pinned = await client.volumes(name);
  // A pinned unit may be waiting for its machine.
  const home = why.machineID ?? pinned?.machineID;
  if (home === undefined) throw new ApiError(409, `unit ${name} is on no single machine (see: fleetctl why ${name})`);
  const isPinned = pinned?.machineID !== undefined;
  if (home === machineID && !(isPinned && forgetData)) return;
  const { refusal, lacksVolumes } = why.machines.find(({ id }) => id === machineID) ?? {};
  if (refusal !== undefined && lacksVolumes !== true)
    throw new ApiError(409, `unit ${name} may not run there: ${refusal}`);
  if (isPinned && pinned.sharers.length > 0)
    throw new ApiError(
      409,
      `${pinned.sharers.join(", ")} use the volumes of unit ${name}: unload them first, and they will follow`,
    );
  if (isPinned && !forgetData) await requireVolumes(client, name, machineID);
  const desiredState = why.desiredState === "inactive" ? "loaded" : why.desiredState;
  await interrupt(client, name, { during: "inactive", after: desiredState }, async () => {
    const isGone = async () =>
      (await client.unit(name))?.machineID === undefined && (await client.states({ unitName: name })).length === 0;
    await until(isGone, signal);
    await client.placeUnit(name, machineID, desiredState, isPinned ? (forgetData ? "forget" : "copied") : undefined);
  });
}

/** @throws ApiError unless a machine has all volumes of a unit */
async function requireVolumes(client: FleetClient, name: string, machineID: string): Promise<void> {
  const remedy = "Stop the unit and copy them there, or move with --forget-data, which creates what is missing";
  const there = await client.volumes(name, machineID).catch((cause: unknown) => {
    if (!(cause instanceof ApiError) || cause.status !== 502) throw cause;
  });
  if (there === undefined)
    throw new ApiError(409, `that machine cannot be asked for the volumes of unit ${name}. ${remedy}`);
  if (there.missing.length > 0)
    throw new ApiError(409, `that machine lacks volumes of unit ${name}: ${there.missing.join(", ")}. ${remedy}`);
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
