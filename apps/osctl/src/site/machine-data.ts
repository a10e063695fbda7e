import { type AdminClient, isTransient, isUnknownCall, type KnownMachine, type Volume } from "@keelson/admin-client";
import { isData, nameVolume, overlap } from "@keelson/services/definition";
import { quoteShellWord } from "@keelson/types";
import { patiently } from "../admin/common.ts";
import { fleetOf } from "../admin/fleet.ts";
import type { Io } from "../io.ts";
import { printable } from "../terminal.ts";
import { describeLostBackups, type LostBackups } from "./machine-backups.ts";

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

/** @throws Error unless the operator has named, by name or path, each volume of a machine and each volume whose last copy is a backup there */
export function requireForgotten(
  machine: string,
  volumes: readonly Volume[],
  forgotten: readonly string[],
  backups: readonly LostBackups[] = [],
  isUp = true,
): void {
  const isForgotten = (path: string) => forgotten.includes(path) || forgotten.includes(nameData(path));
  const left = volumes.filter(({ path }) => !isForgotten(path));
  const lastCopies = backups.filter(({ isLastCopy }) => isLastCopy);
  const leftBackups = lastCopies.filter(
    ({ volume, path = volume }) => !forgotten.includes(volume) && !isForgotten(path),
  );
  if (left.length === 0 && leftBackups.length === 0) return;
  const names = new Set([...volumes.map(({ path }) => nameData(path)), ...lastCopies.map(({ volume }) => volume)]);
  const lines = [
    `${machine} was not removed, because it may have the only copy of these volumes:`,
    ...left.map(
      ({ path, units }) =>
        `  ${path} (${units.length === 0 ? "no unit is pinned to it" : `used by ${units.join(", ")}`})`,
    ),
    ...leftBackups.map((lost) => `  ${describeLostBackups(lost)} (no other copy is available)`),
    ...(left.length === 0 || !isUp
      ? []
      : [`To move the volumes that are in use to other machines, run: fleetctl drain --migrate ${machine}`]),
    "To restore a volume on another machine, run: fleetctl backup restore VOLUME --machine MACHINE",
    "If you have a copy, the disk is lost, or the same host will join again, repeat the command with:",
    `  --forget-data ${quoteShellWord([...names].join(","))}`,
  ];
  throw new Error(lines.map(printable).join("\n"));
}
