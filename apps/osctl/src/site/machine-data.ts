import { type AdminClient, isTransient, isUnknownCall, type KnownMachine, type Volume } from "@keelson/admin-client";
import { isData, nameVolume, overlap } from "@keelson/services/definition";
import { patiently } from "../admin/common.ts";
import { fleetOf } from "../admin/fleet.ts";
import type { Io } from "../io.ts";
import { printable } from "../terminal.ts";

const ANSWER_MS = 30_000;

/** Returns the volumes of a machine: those in the cluster's records, and with `asksMachine` also the others on its disk. */
export async function findVolumes(
  io: Io,
  client: AdminClient,
  machine: KnownMachine,
  asksMachine: boolean,
): Promise<Volume[]> {
  const { name, machineId } = machine;
  if (machineId === undefined) return [];
  const pinned = await patiently(io, () => client.server(name).call("volumes", { machineId })).catch(
    (error: unknown) => (isUnknownCall(error) ? findVolumesByUnit(client, machineId) : Promise.reject(error)),
  );
  const askMachine = () =>
    client
      .to(machine)
      .call("volumes", { machineId }, ANSWER_MS)
      .catch((error: unknown) => {
        if (!isUnknownCall(error) && !isTransient(error)) throw error;
        io.err(`osctl: ${name} cannot list its disk, so only the volumes in the cluster's records are checked\n`);
        return [];
      });
  const onDisk = asksMachine ? await askMachine() : [];
  const unpinned = onDisk.filter(({ path }) => !pinned.some((one) => overlap(one.path, path)));
  return [...pinned, ...unpinned].filter(({ path }) => isData(path));
}

/** Finds the pinned volumes through a server of version 0.4.0, which reports them only for each unit. */
async function findVolumesByUnit(client: AdminClient, machineId: string): Promise<Volume[]> {
  const fleet = fleetOf(client);
  const found = new Map<string, string[]>();
  for (const { name, machineID } of await fleet.units()) {
    const pinned = machineID && machineID !== machineId ? undefined : await fleet.volumes(name);
    if (pinned?.machineID === machineId) for (const path of pinned.volumes) found.getOrInsert(path, []).push(name);
  }
  return Array.from(found, ([path, units]) => ({ path, units }));
}

/** Returns what `fleetctl` calls a volume. The unnamed volume of a unit that is not a replica has only its path. */
export function nameData(path: string): string {
  const pod = /\/\.units\/([^/]+)\//.exec(path)?.[1];
  return pod === undefined || /@\d+$/.test(pod) ? nameVolume({ unit: `${pod}.service`, path }) : path;
}

/** @throws Error unless the operator has named each volume of a machine, by its name or its path */
export function requireForgotten(machine: string, volumes: readonly Volume[], forgotten: readonly string[]): void {
  const left = volumes.filter(({ path }) => !forgotten.includes(path) && !forgotten.includes(nameData(path)));
  if (left.length === 0) return;
  const lines = [
    `${machine} was not removed, because it may have the only copy of these volumes:`,
    ...left.map(
      ({ path, units }) =>
        `  ${path} (${units.length === 0 ? "no unit is pinned to it" : `used by ${units.join(", ")}`})`,
    ),
    "To keep the data, copy it to another machine and move its unit there: see fleetctl move --help.",
    "If you have a copy, the disk is lost, or the same host will join again, repeat the command with:",
    `  --forget-data ${volumes.map(({ path }) => nameData(path)).join(",")}`,
  ];
  throw new Error(lines.map(printable).join("\n"));
}
