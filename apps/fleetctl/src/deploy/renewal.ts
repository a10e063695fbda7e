// `fleetctl deploy --renew-anon-volumes`. The services stop first, so that no old container fills the new volumes.
// The deploy starts them again.
import { listServiceKeys, nameAnonymousVolume, nameOf, type Project } from "@keelson/compose";
import { VOLUME_DIRECTORY } from "@keelson/pods/internal";
import type { ServiceEntity, VolumeEntity } from "@keelson/services/client";
import { type Definition, listUnnamedTargets, listVolumes, serviceName } from "@keelson/services/definition";
import { formatErrorChain, quoteShellWord } from "@keelson/types";
import { unnamedVolumePath, unnamedVolumeTarget } from "@keelson/unit";
import { awaitStop } from "../commands/stop-start.ts";
import { CommandError, type Context } from "../io.ts";
import { followOperations } from "../operations.ts";

export interface Renewal {
  readonly project: string;
  readonly volumes: readonly VolumeEntity[];
  /** The services that use them. */
  readonly services: readonly string[];
}

/** Returns undefined if there is nothing to renew. @throws CommandError */
export async function planRenewal(
  { io, client, services }: Context,
  project: Project,
  definitions: readonly Definition[],
  existing: readonly ServiceEntity[],
): Promise<Renewal | undefined> {
  const { volumes: all } = await services.call("listVolumes", {});
  // A directory without a record pins no service, and the operation would change that.
  const recorded = all.filter(({ id, state }) => id !== undefined && state !== "removed");
  const volumes: VolumeEntity[] = [];
  for (const own of listServiceKeys(project).map(nameOf)) {
    const definition = definitions.find(({ name }) => name === serviceName(project.name, own));
    if (definition === undefined) continue;
    const found = recorded.filter(({ path }) => isAnonymous(path, definition, own));
    volumes.push(...found);
    if (!existing.some(({ name }) => name === definition.name)) continue;
    for (const target of listUnnamedTargets(definition))
      if (!found.some(({ path }) => unnamedVolumeTarget(path) === target))
        io.err(`WARNING: ${target} of ${definition.name} pins no replica, so it is not renewed: list it under volumes`);
  }
  if (volumes.length === 0) return undefined;
  if (!(await client.features()).has("renewedVolumes"))
    throw new CommandError("--renew-anon-volumes needs Keelson 0.7.0 or later on all machines");
  const users = new Set<string>();
  for (const { name, path, machine, state } of volumes) {
    if (state === "offline" || state === "lost")
      throw new CommandError(`the volume ${name} on ${machine} is ${state}, so it cannot be renewed`);
    for (const user of existing.filter((one) => one.volumes?.some((volume) => volume.path === path))) {
      if (!definitions.some((one) => one.name === user.name))
        throw new CommandError(`${user.name} also uses the volume ${name}: deploy it, too, or destroy it first`);
      users.add(user.name);
    }
  }
  return { project: project.name, volumes, services: [...users] };
}

/** Reports whether a path is an anonymous or unnamed volume of a service, which its Compose file calls `own`. */
function isAnonymous(path: string, definition: Definition, own: string): boolean {
  const index = /(?<=@)\d+(?=\/[^/]+$)|(?<=\.)\d+$/.exec(path)?.[0];
  if (index === undefined) return false;
  const unit = `${definition.name}@${index}.service`;
  const unnamed = unnamedVolumeTarget(path);
  if (unnamed !== undefined) {
    // If the registry was not asked, the image is assumed to declare the same volumes.
    const isDeclared = definition.imageConfig === undefined || listUnnamedTargets(definition).includes(unnamed);
    return isDeclared && path === unnamedVolumePath(unit, unnamed);
  }
  const target = listVolumes(definition.options, unit).find((volume) => volume.path === path)?.target;
  if (target === undefined) return false;
  return path === `${VOLUME_DIRECTORY}/${nameAnonymousVolume(definition.runtime.project, own, target)}.${index}`;
}

/** Says what `renewVolumes` would do. */
export function showRenewal({ io }: Context, { volumes, services }: Renewal): void {
  for (const name of services) io.out(`${name}: would stop until its volumes are renewed\n`);
  for (const { name, machine } of volumes)
    io.out(`${name} on ${machine}: would start afresh, and its files would be kept as an old copy\n`);
}

/** Stops the services, and turns the contents of the volumes into old copies. @throws CommandError */
export async function renewVolumes(context: Context, { project, volumes, services: names }: Renewal): Promise<void> {
  const { io, services } = context;
  if (names.length > 0) await services.call("stopProject", { services: [...names] }, project);
  try {
    await awaitStop(context, names, { isBlocking: true, attempts: 0 });
    for (const { name, path, machine } of volumes) {
      const { operations } = await services.call("importVolume", { volume: `${path}@${machine}`, isEmpty: true });
      if ((await followOperations(context, operations)) !== 0) throw new CommandError(`${name} was not renewed`);
      const isShared = volumes.some((other) => other.name === name && other.path !== path);
      io.out(`  To get the files back, run: fleetctl volume undo ${quoteShellWord(isShared ? path : name)}\n`);
    }
  } catch (error) {
    const remedy =
      names.length > 0 ? `Repeat the command, or run fleetctl start ${names.join(" ")}` : "Repeat the command";
    throw new CommandError(`${formatErrorChain(error)}\nNothing was deployed. ${remedy}`, io.signal.aborted ? 130 : 1);
  }
}
