// Looks at the directories that services mount by their absolute paths. Users have often prepared those, or have used them with Docker.
import type { MachineEntity } from "@keelson/fleet/client";
import type { ServiceEntity } from "@keelson/services/client";
import { type Definition, listMachinePaths, listVolumes, requirementsOf } from "@keelson/services/definition";
import { ifUnanswered } from "../if-unanswered.ts";
import { CommandError, type Context } from "../io.ts";
import { type Finding, inspectPaths } from "./machine-paths.ts";

/**
 * Refuses a service that would begin to write to a directory while a container of another engine still does, or while a machine cannot be asked. Gives each new service a `home` if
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
    const written = listVolumes(definition.options, `${definition.name}@1.service`).filter((one) => one.isWritable);
    const gained = listMachinePaths(definition)
      .filter((path) => written.some((volume) => volume.path === path))
      .filter((path) => !inUse.some((volume) => volume.path === path));
    return { definition, before, gained, wanted: before === undefined ? listMachinePaths(definition) : gained };
  });
  const found = await inspectPaths(context, [...new Set(services.flatMap(({ wanted }) => wanted))]);
  const problems = services.flatMap(({ definition, before, gained }) =>
    found
      .filter(({ path, machine }) => gained.includes(path) && mayRunOn(definition, before, machine))
      .flatMap((finding) => explainConflict(definition, finding)),
  );
  for (const { definition, before, gained } of services)
    if (before === undefined) problems.push(...gained.flatMap((path) => explainOffline(definition, path, found)));
  if (problems.length > 0) throw new CommandError(problems.join("\n"));
  const hasChoice = new Set(found.map(({ machine }) => machine.id)).size > 1;
  return services.map(({ definition, before, wanted }) => {
    const [home, other] = new Set(
      found.flatMap(({ path, exists, machine }) => (exists && wanted.includes(path) ? machine.id : [])),
    );
    return hasChoice && before === undefined && other === undefined ? { ...definition, home } : definition;
  });
}

const findMachineId = (definition: Definition): string | undefined =>
  requirementsOf({ ...definition, runtime: { ...definition.runtime, files: [], secrets: [] } }).machineId;

/** If no running machine has a directory, an offline one may have it. */
function explainOffline(definition: Definition, path: string, found: readonly Finding[]): string[] {
  const answers = found.filter((finding) => finding.path === path);
  const offline = [...new Set(answers.flatMap(({ offlineMachines = [] }) => offlineMachines))].join(", ");
  if (offline === "" || answers.some(({ exists }) => exists) || findMachineId(definition) !== undefined) return [];
  const { name, places } = definition;
  return [
    `${places?.[""] ?? name}: ${name} needs ${path}, which no running machine has. The data may be on a machine that is offline: ${offline}. ` +
      "Wait until it returns. To start with an empty directory instead, create it on another machine",
  ];
}

/** On another machine, the same path is another directory. */
function mayRunOn(definition: Definition, before: ServiceEntity | undefined, { id, name }: MachineEntity): boolean {
  const machineId = findMachineId(definition);
  if (machineId !== undefined) return id.startsWith(machineId);
  const homes = before?.volumes?.map(({ machine }) => machine) ?? [];
  return homes.length === 0 || (definition.settings.replicas ?? before?.wanted ?? 1) > 1 || homes.includes(name ?? id);
}

function explainConflict(
  { name, places }: Definition,
  { path, machine, error, foreignWriters = [] }: Finding,
): string[] {
  if (error !== undefined)
    return [
      `${places?.[""] ?? name}: ${name} needs ${path}, but ${machine.name ?? machine.id} did not say whether it has that directory: ${error}. ` +
        "The service could start on an empty directory elsewhere. Repeat the command when that machine answers, or choose a machine with MachineID=",
    ];
  return foreignWriters.map(
    (container) =>
      `${places?.[""] ?? name}: ${name} would write to ${path} on ${machine.name ?? machine.id}, which the container ${container} of Docker or another engine still uses. ` +
      "Two writers can destroy the data. To move its project to Keelson, use fleetctl deploy --from-docker, or else remove that container first. If the service only reads the files, add :ro",
  );
}
