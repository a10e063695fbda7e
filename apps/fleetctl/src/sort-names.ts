// For commands that take projects and services besides the names of something else, such as units or volumes.
import { ApiError } from "@keelson/fleet/client";
import { CommandError, type Context } from "./io.ts";
import { suggestNames } from "./name-list.ts";
import { unitName } from "./names.ts";
import { type ProjectTarget, type ResolveOptions, Resolver, type ServiceTarget } from "./resolve.ts";

export type Group = ProjectTarget | ServiceTarget;

export interface SortedNames {
  /** Arguments for a command of upstream's fleetctl, which checks whether the units exist. */
  readonly units: readonly string[];
  readonly groups: readonly Group[];
  /** The full names of the arguments that were short for a service or a replica. */
  readonly expanded: readonly string[];
}

/** Separates projects and services from units and replicas. @throws CommandError */
export async function sortNames(
  context: Context,
  args: readonly string[],
  options: ResolveOptions = {},
): Promise<SortedNames> {
  const resolver = new Resolver(context, options);
  const sorted = { units: [] as string[], groups: [] as Group[], expanded: [] as string[] };
  for (const arg of args) {
    const target = await resolver.find(arg).catch(async (error: unknown) => {
      if (!(error instanceof ApiError)) throw error;
      // The command for units reports a fleetd that does not answer, and it works while only the services fail.
      if (error.status !== 0 && (await context.client.unit(unitName(arg))) === undefined) throw error;
      return undefined;
    });
    if (target !== undefined && resolver.isShort(target)) sorted.expanded.push(target.name.replace(/\.service$/, ""));
    if (target === undefined) sorted.units.push(arg);
    else if (target.kind === "replica") sorted.units.push(resolver.isShort(target) ? target.name : arg);
    else sorted.groups.push(target);
  }
  return sorted;
}

/** Runs a command for the units, and then for each project or service. Returns the highest exit code. */
export async function runForEach(
  { units, groups }: Pick<SortedNames, "units" | "groups">,
  ofUnits: (args: readonly string[]) => Promise<number>,
  ofGroup: (group: Group) => Promise<number>,
): Promise<number> {
  const codes = groups.length === 0 || units.length > 0 ? [await ofUnits(units)] : [];
  for (const group of groups) codes.push(await ofGroup(group));
  return Math.max(...codes);
}

/** Returns upstream's message about a missing unit, with a suggestion on a line of its own. */
export async function reportMissing(context: Context, name: string, message: string): Promise<CommandError> {
  const hint = await suggestNames(context, name);
  return new CommandError(hint === "" ? message : `${message}\n(D${hint.slice(1)})`);
}

/**
 * Returns the name to send for an argument of a backup command. The server knows volumes, services and projects by their full names, also those
 * that were destroyed. The name of a volume keeps its meaning in every directory.
 */
export async function expandVolumeName(context: Context, arg: string, isChanging = false): Promise<string> {
  if (!/^[\w.-]+(?:@\d+)?$/.test(arg)) return arg;
  const resolver = new Resolver(context, { isChanging });
  const target = await resolver.find(arg);
  if (target === undefined || (!resolver.isShort(target) && arg !== ".")) return arg;
  const { volumes } = await context.services.call("listVolumes", {});
  return volumes.some(({ name, id }) => name === arg || id === arg) ? arg : target.name.replace(/\.service$/, "");
}
