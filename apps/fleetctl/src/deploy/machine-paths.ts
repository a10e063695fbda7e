// Asks all machines what they have at some paths.
import { lstat } from "node:fs/promises";
import { ApiError, type MachineEntity } from "@keelson/fleet/client";
import { isMissing, readOptional } from "@keelson/host/optional";
import { forEachParallel } from "@keelson/types";
import { ifUnanswered } from "../if-unanswered.ts";
import type { Context } from "../io.ts";

const REQUESTS_MAX = 16;

/** What one machine has at a path. */
export interface Finding {
  readonly path: string;
  readonly machine: MachineEntity;
  readonly exists?: boolean;
  readonly foreignWriters?: readonly string[];
  readonly offlineMachines?: readonly string[];
  /** Set if the machine did not answer. */
  readonly error?: string;
}

/** A machine of an earlier release counts as having nothing at the paths. */
export async function inspectPaths({ client, services }: Context, paths: readonly string[]): Promise<Finding[]> {
  const machines = paths.length === 0 ? [] : await client.machines().catch(ifUnanswered([]));
  const queries = machines.flatMap((machine) => paths.map((path) => ({ path, machine })));
  const found: Finding[] = [...queries];
  await forEachParallel([...queries.entries()], REQUESTS_MAX, async ([i, { path, machine }]) => {
    try {
      found[i] = { path, machine, ...(await services.call("localPath", { path, machineID: machine.id })) };
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      if (error.status >= 500 && error.status !== 501) found[i] = { path, machine, error: error.message };
    }
  });
  return found;
}

/** Returns this computer, if it is a machine of the cluster. */
export async function findThisMachine({ client }: Context): Promise<MachineEntity | undefined> {
  const id = (await readOptional("/etc/machine-id"))?.trim();
  return (await client.machines().catch(ifUnanswered([]))).find((machine) => machine.id === id);
}

/**
 * Reports whether the machine with a name is known to have nothing at a path. fleetd cannot see the home directories,
 * where many projects are, so this computer looks for itself if it is that machine.
 */
export async function lacksPath(context: Context, name: string, path: string): Promise<boolean> {
  if ((await findThisMachine(context))?.name === name) return await lstat(path).then(() => false, isMissing);
  const found = await inspectPaths(context, [path]);
  return found.some(({ machine, exists }) => machine.name === name && exists === false);
}
