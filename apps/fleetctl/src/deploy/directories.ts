// Looks at the directories that services mount by their absolute paths. Users have often prepared those, or have used them with Docker.
import { ApiError, type MachineEntity } from "@keelson/fleet/client";
import type { ServiceEntity } from "@keelson/services/client";
import { type Definition, listMachinePaths, listVolumes, requirementsOf } from "@keelson/services/definition";
import { forEachParallel } from "@keelson/types";
import { ifUnanswered } from "../if-unanswered.ts";
import { CommandError, type Context } from "../io.ts";

const REQUESTS_MAX = 16;

/** What one machine has at a path. */
interface Finding {
  readonly path: string;
  readonly machine: MachineEntity;
  readonly exists?: boolean;
  readonly foreignWriters?: readonly string[];
}

/**
 * Refuses a service that would begin to write to a directory while a container of another engine still does. Gives each new service a `home` if
 * exactly one machine already has some of its directories.
 *
 * @throws CommandError
 */
export async function checkDirectories(
  context: Context,
  definitions: readonly Definition[],
  existing: readonly ServiceEntity[],
): Promise<Definition[]> {
  if (definitions.every((one) => listMachinePaths(one).length === 0)) return [...definitions];
  const units = await context.client.units().catch(ifUnanswered([]));
  const services = definitions.map((definition) => {
    const before = existing.find(({ name }) => name === definition.name);
    // A deploy stops the service's own units first, including a plain unit of the same name that runs `docker run`. A job has no unit between its runs.
    const own = units.filter(
      ({ name, desiredState }) =>
        name.replace(/(?:@.*)?\.service$/, "") === definition.name && desiredState === "launched",
    );
    const inUse = [
      ...own.flatMap(({ name, options }) => listVolumes(options, name).filter(({ isWritable }) => isWritable)),
      ...((before?.job && before.volumes) ?? []),
    ];
    const gained = listMachinePaths(definition).filter((path) => !inUse.some((volume) => volume.path === path));
    return { definition, before, gained, wanted: before === undefined ? listMachinePaths(definition) : gained };
  });
  const found = await inspect(context, [...new Set(services.flatMap(({ wanted }) => wanted))]);
  const problems = services.flatMap(({ definition, before, gained }) =>
    found
      .filter(({ path, machine }) => gained.includes(path) && mayRunOn(definition, before, machine))
      .flatMap((finding) => explainConflict(definition, finding)),
  );
  if (problems.length > 0) throw new CommandError(problems.join("\n"));
  const hasChoice = new Set(found.map(({ machine }) => machine.id)).size > 1;
  return services.map(({ definition, before, wanted }) => {
    const [home, other] = new Set(
      found.flatMap(({ path, exists, machine }) => (exists && wanted.includes(path) ? machine.id : [])),
    );
    return hasChoice && before === undefined && other === undefined ? { ...definition, home } : definition;
  });
}

/** On another machine, the same path is another directory. */
function mayRunOn(definition: Definition, before: ServiceEntity | undefined, { id, name }: MachineEntity): boolean {
  const { machineId } = requirementsOf({ ...definition, runtime: { ...definition.runtime, files: [], secrets: [] } });
  if (machineId !== undefined) return id.startsWith(machineId);
  const homes = before?.volumes?.map(({ machine }) => machine) ?? [];
  return homes.length === 0 || (definition.settings.replicas ?? before?.wanted ?? 1) > 1 || homes.includes(name ?? id);
}

function explainConflict({ name, places }: Definition, { path, machine, foreignWriters = [] }: Finding): string[] {
  return foreignWriters.map(
    (container) =>
      `${places?.[""] ?? name}: ${name} would write to ${path} on ${machine.name ?? machine.id}, which the container ${container} of Docker or another engine still uses. ` +
      "Two writers can destroy the data. Stop and remove that container first, for example with docker compose down. If the service only reads the files, add :ro",
  );
}

/** A machine that does not answer, or has an earlier release, counts as having nothing at the paths. */
async function inspect({ client, services, io }: Context, paths: readonly string[]): Promise<Finding[]> {
  const machines = paths.length === 0 ? [] : await client.machines().catch(ifUnanswered([]));
  const queries = machines.flatMap((machine) => paths.map((path) => ({ path, machine })));
  const found: Finding[] = [...queries];
  await forEachParallel([...queries.entries()], REQUESTS_MAX, async ([i, { path, machine }]) => {
    try {
      found[i] = { path, machine, ...(await services.call("localPath", { path, machineID: machine.id })) };
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      if (error.status >= 500)
        io.err(
          `WARNING: cannot check whether a container on ${machine.name ?? machine.id} uses ${path}: ${error.message}`,
        );
    }
  });
  return found;
}
