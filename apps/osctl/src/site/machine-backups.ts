import type { AdminClient, KnownMachine } from "@keelson/admin-client";
import { ApiError } from "@keelson/fleet/client";
import { type BackupEntity, ServicesClient, type VolumeEntity } from "@keelson/services/client";
import { formatErrorChain } from "@keelson/types";
import { until } from "../admin/common.ts";
import { fleetOf } from "../admin/fleet.ts";
import type { Io } from "../io.ts";
import { printable } from "../terminal.ts";

/** Time for which a server may fail to list the backups, for example right after it has regained a quorum. */
const RETRY_MS = 60_000;

/** The backups of one volume that exist only on a machine that is to be removed. */
export interface LostBackups {
  readonly volume: string;
  readonly path?: string;
  readonly count: number;
  /** Whether neither the volume nor a consistent backup of it is known to exist anywhere else. */
  readonly isLastCopy: boolean;
}

/** Asks the cluster which backups it would lose with a machine. A failure does not delay the removal of a compromised machine. */
export async function findLostBackups(
  io: Io,
  client: AdminClient,
  machine: KnownMachine,
  isCompromised: boolean,
): Promise<LostBackups[]> {
  if (machine.role !== "server") return [];
  const endMs = performance.now() + RETRY_MS;
  let lost: LostBackups[] = [];
  await until(io, async () => {
    const { machines } = await client.cluster();
    try {
      const services = new ServicesClient(fleetOf(client));
      if (!(await services.readBackupStatus()).isActive) return undefined;
      const [{ backups }, { volumes }] = await Promise.all([
        services.call("listBackups", {}),
        services.call("listVolumes", {}),
      ]);
      lost = selectLostBackups(machine, { machines, backups, volumes });
    } catch (cause) {
      const problem = `the backups on ${machine.name} cannot be listed: ${formatErrorChain(cause)}`;
      const mayPass = cause instanceof ApiError && (cause.status === 0 || cause.status >= 500);
      if (isCompromised) io.err(`osctl: ${printable(problem)}\n`);
      else if (mayPass && performance.now() < endMs) return problem;
      else throw new Error(`${machine.name} was not removed, because its backups cannot be listed`, { cause });
    }
    return undefined;
  });
  return lost;
}

type Member = Pick<KnownMachine, "name" | "machineId">;

/** What a cluster knows about the copies of its data. */
export interface Copies {
  readonly machines: readonly Member[];
  readonly backups: readonly Pick<BackupEntity, "volume" | "volumeId" | "server" | "isOffSite" | "isConsistent">[];
  readonly volumes: readonly Pick<VolumeEntity, "id" | "path" | "machineId" | "state">[];
}

/** Returns the backups that only `machine` stores. A volume on an offline machine does not count as a copy, because its disk may be lost. */
export function selectLostBackups(machine: Member, { machines, backups, volumes }: Copies): LostBackups[] {
  const others = machines.filter(({ name }) => name !== machine.name);
  // A fleetd that has not seen a server online calls it by the start of its id.
  const isOn = ({ name, machineId }: Member, server: string | undefined) =>
    server !== undefined && (server === name || server === machineId?.slice(0, 8));
  return [...Map.groupBy(backups, ({ volumeId }) => volumeId)].flatMap(([id, all]) => {
    const lost = all.filter(({ server, isOffSite }) => isOn(machine, server) && !isOffSite);
    if (lost[0] === undefined) return [];
    const volume = volumes.find((one) => one.id === id);
    const livesOn =
      volume !== undefined && volume.machineId !== machine.machineId && ["in-use", "unused"].includes(volume.state);
    const hasBackup = all.some(
      ({ server, isOffSite, isConsistent }) =>
        isConsistent && (isOffSite || others.some((other) => isOn(other, server))),
    );
    return { volume: lost[0].volume, path: volume?.path, count: lost.length, isLastCopy: !livesOn && !hasBackup };
  });
}

/** Returns a phrase such as `3 backups of db`. */
export function describeLostBackups({ volume, count }: LostBackups): string {
  return `${count} ${count === 1 ? "backup" : "backups"} of ${volume}`;
}
