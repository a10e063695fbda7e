import { ApiError, moveUnit } from "@keelson/fleet/client";
import type { ServiceEntity } from "@keelson/services/client";
import { ifUnanswered, isUnsupported } from "../if-unanswered.ts";
import { CommandError, type Context } from "../io.ts";
import { unitName } from "../names.ts";
import { followOperations } from "../operations.ts";
import { resolveName } from "../resolve.ts";
import { type Blocking, waitForActive, waitForState } from "../wait.ts";
import { findMachine } from "./machines.ts";

interface MoveFlags extends Blocking {
  readonly forgetData: boolean;
  readonly maxPauseMs: number | undefined;
}

/** `fleetctl move UNIT MACHINE`: waits until the unit is in its desired state there. */
export async function move(context: Context, args: readonly string[], flags: MoveFlags): Promise<number> {
  const { client, services, io } = context;
  const { forgetData, maxPauseMs } = flags;
  const [unit, wanted] = args;
  if (unit === undefined || wanted === undefined || args.length > 2)
    throw new CommandError("One unit and one machine must be provided");
  const name = await findUnitToMove(context, unit);
  const machines = await client.machines();
  const machineId = findMachine(machines, wanted).id;
  const moveVolumes = async (volume: string) => {
    const { operations } = await services.call("moveVolume", { volume, machineId, maxPauseMs });
    if (operations.length === 0) io.out(`The volumes of ${unit} are already on ${wanted}\n`);
    return await followOperations(context, operations, flags);
  };
  const idle = await findIdleService(context, name);
  if (idle !== undefined) {
    if (!idle.volumes?.length)
      throw new CommandError(`${unit} is not running and has no volumes, so there is nothing to move`);
    if (forgetData)
      throw new CommandError(`${unit} is not running, so it can only move with its volumes: leave out --forget-data`);
    return await moveVolumes(name.replace(/\.service$/, ""));
  }

  const home = forgetData ? undefined : (await client.volumes(name))?.machineID;
  const needsData = home !== undefined && home !== machineId;
  const isHomeOnline = machines.some(({ id }) => id === home);

  let obstacle: string | undefined;
  if (needsData && (await needsCopying(context, name, isHomeOnline ? home : undefined, machineId))) {
    try {
      return await moveVolumes(name);
    } catch (error) {
      if (!isUnsupported(error)) throw error;
      if (error instanceof ApiError && error.status === 501) obstacle = error.message;
    }
  }

  try {
    await moveUnit(client, name, machineId, io.signal, { forgetData });
  } catch (error) {
    if (obstacle !== undefined && error instanceof ApiError)
      io.err(`The cluster cannot copy the volumes for you: ${obstacle}`);
    throw error;
  }
  if (needsData) io.err(`Unit ${name} uses the existing copies of its volumes on ${wanted}. No data was copied.`);
  const state = (await client.unit(name))?.desiredState === "loaded" ? "loaded" : "launched";
  await waitForState(context, [name], state, "move", flags);
  if (state === "launched") await waitForActive(context, [name], flags);
  return 0;
}

/** Reports whether the cluster should copy the volumes of a unit. `sourceId` is undefined if their machine is offline. */
async function needsCopying(
  { client }: Context,
  name: string,
  sourceId: string | undefined,
  targetId: string,
): Promise<boolean> {
  const inspect = (machineId: string) => client.volumes(name, machineId).catch(ifUnanswered(undefined));
  if (sourceId !== undefined) {
    const source = await inspect(sourceId);
    // There is nothing to copy if all directories are gone. The volumes of Docker are always reported as missing.
    if (source?.volumes.every((path) => path.startsWith("/") && source.missing.includes(path))) return false;
    if ((await client.unit(name))?.desiredState === "launched") return true;
  }
  // The unit is out of service, so the operator may have copied the volumes by hand.
  return (await inspect(targetId))?.missing.length !== 0;
}

/** Returns the named unit, or the only replica of the service with that name. */
async function findUnitToMove(context: Context, given: string): Promise<string> {
  const target = await resolveName(context, given, { kinds: ["service", "replica", "unit"], isChanging: true });
  const replicas = target.kind === "service" ? target.service.replicas.map(({ unit }) => unit) : [];
  if (replicas.length > 1)
    throw new CommandError(`the service ${given} has several replicas: name one of ${replicas.join(", ")}`);
  return replicas[0] ?? unitName(target.name);
}

/** Returns the service to which a name refers if it has no unit, like a job between its runs or a service that is scaled to 0. */
async function findIdleService({ client, services }: Context, name: string): Promise<ServiceEntity | undefined> {
  if ((await client.unit(name)) !== undefined) return undefined;
  const service = await services.service(name.replace(/(?:@\d+)?\.service$/, ""));
  return service?.replicas.every(({ unit }) => unit === name) ? service : undefined;
}
