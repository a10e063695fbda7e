// Keeps a plain first deploy from starting without the data that Docker has on this machine, or that a takeover has left with it.
import { nameOf, type Project } from "@keelson/compose";
import { readOptional } from "@keelson/host/optional";
import { type Definition, serviceName, shortenName } from "@keelson/services/definition";
import { quoteShellWord } from "@keelson/types";
import { CommandError, type Context } from "../io.ts";
import { THIS_MACHINE } from "./computer.ts";
import { listSockets } from "./daemons.ts";
import { readInventory } from "./inventory.ts";
import { matchData } from "./matching.ts";
import { listChanged } from "./newer-data.ts";
import { hasFiles, probe } from "./paths.ts";
import { isUndecided, readRecord, type TakeoverRecord } from "./record.ts";
import { listReplicas, type Replica } from "./replicas.ts";

/**
 * Returns the names of the data that Docker's containers of a project have here, and that new services would lack. It finds nothing on a computer
 * outside of the cluster, where Docker probably runs a copy for development.
 */
export async function findLocalData(
  { client }: Context,
  project: Project,
  definitions: readonly Definition[],
): Promise<string[]> {
  if (process.getuid?.() !== 0 || definitions.length === 0) return [];
  const id = (await readOptional("/etc/machine-id"))?.trim();
  if (!(await client.machines()).some((one) => one.id === id)) return [];
  const replicas = definitions.flatMap((definition) => listReplicas(project, definition));
  const record = await readRecord(project.name);
  const names = await findRemoteData(project.name, record, replicas);
  // The user may have gone back to Docker by hand, and left our copies in place.
  if (record !== undefined && record.address === undefined && isUndecided(record))
    for (const { name } of await listChanged(THIS_MACHINE, record)) names.push(name);
  for (const socket of await listSockets(THIS_MACHINE)) {
    const inventory = await readInventory(THIS_MACHINE, `docker --host=${quoteShellWord(`unix://${socket}`)}`).catch(
      (error: unknown) => {
        if (!(error instanceof CommandError)) throw error;
        const problem = `Docker may have data of this project, but does not answer (${error.message})`;
        throw new CommandError(`${problem}\nTo start without that data, add --start-empty.`);
      },
    );
    const containers = inventory.containers.filter((one) => shortenName(one.project ?? "") === project.name);
    for (const { name, ofDocker, ofKeelson } of matchData(replicas, containers, inventory.volumes).pairs) {
      const ours = await probe(THIS_MACHINE, ofKeelson);
      if (ours.kind === "missing" && hasFiles(await probe(THIS_MACHINE, ofDocker))) names.push(name);
    }
  }
  return names;
}

/** Returns the missing data of the services whose containers a takeover has left on another server. */
async function findRemoteData(
  project: string,
  record: TakeoverRecord | undefined,
  replicas: readonly Replica[],
): Promise<string[]> {
  if (record?.address === undefined) return [];
  const names: string[] = [];
  for (const { service, mounts } of replicas) {
    const hadContainer = record.containers.some((one) => nameOf(one.service) === service);
    if (!hadContainer || record.services.includes(serviceName(project, service))) continue;
    for (const { kind, path, target } of mounts)
      if (kind === "data" && (await probe(THIS_MACHINE, path)).kind === "missing")
        names.push(`${target} of ${service} on ${record.address}`);
  }
  return names;
}
