import { type Definition, listMachinePaths } from "@keelson/services/definition";
import { forEachParallel } from "@keelson/types";
import { ifUnanswered } from "../if-unanswered.ts";
import type { Context } from "../io.ts";

const REQUESTS_MAX = 16;

/** Gives each new service a `home` if exactly one machine already has some of the directories that it mounts by their absolute paths. */
export async function addHomes(
  context: Context,
  definitions: readonly Definition[],
  existing: readonly { readonly name: string }[],
): Promise<Definition[]> {
  const listPaths = (one: Definition) => (existing.some(({ name }) => name === one.name) ? [] : listMachinePaths(one));
  const found = await locate(context, [...new Set(definitions.flatMap(listPaths))]);
  return definitions.map((definition) => {
    const paths = listPaths(definition);
    const [home, other] = new Set(found.flatMap(({ path, machineID }) => (paths.includes(path) ? machineID : [])));
    return other === undefined ? { ...definition, home } : definition;
  });
}

/** A machine that does not answer, or has an earlier release, counts as having none of the paths. */
async function locate({ client, services }: Context, paths: readonly string[]) {
  const machines = paths.length === 0 ? [] : await client.machines().catch(ifUnanswered([]));
  const queries =
    machines.length < 2 ? [] : machines.flatMap(({ id }) => paths.map((path) => ({ path, machineID: id })));
  const found: typeof queries = [];
  await forEachParallel(queries, REQUESTS_MAX, async (query) => {
    const { exists } = await services.call("localPath", query).catch(ifUnanswered({ exists: false }));
    if (exists === true) found.push(query);
  });
  return found;
}
