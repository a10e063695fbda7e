import { readdirSync, readFileSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import { decodeText } from "@keelson/cli";
import {
  ComposeError,
  type ComposeHost,
  formatServices,
  leaveOutDockerTools,
  listChosenBeside,
  loadProject,
  loadProjectName,
  nameOf,
  type Origin,
  type Project,
  type ProjectOptions,
  type TranslatedService,
  translateProject,
} from "@keelson/compose";
import { useSlashes } from "@keelson/compose/paths";
import type { ServiceEntity } from "@keelson/services/client";
import { SYNTAX, serviceName, shortenName } from "@keelson/services/definition";
import { DeployError, type DeployHost, reportProblems } from "./host.ts";
import { NAME_RULE } from "./key-table.ts";
import { ServiceSpec } from "./spec.ts";

function statOf(path: string): ReturnType<ComposeHost["stat"]> {
  try {
    const found = statSync(path);
    return { size: found.size, isDirectory: found.isDirectory() };
  } catch {
    return undefined;
  }
}

function list(path: string): string[] | undefined {
  try {
    return readdirSync(path);
  } catch {
    return undefined;
  }
}

function readText(path: string): string {
  try {
    return decodeText(readFileSync(path), path);
  } catch (error) {
    throw new DeployError((error as Error).message);
  }
}

/** Reports whether an argument is a Compose file, or a directory, which must have one. */
export const isProjectPath = (path: string): boolean => /\.ya?ml$/i.test(path) || statOf(path)?.isDirectory === true;

/** Reads the Compose project of a command line. As in Compose, `COMPOSE_FILE` and override files apply only to a directory. @throws DeployError, ComposeError */
export function readProject(
  host: DeployHost,
  env: ComposeHost["env"],
  options: ProjectOptions & { readonly skipsDockerTools?: boolean },
): Project {
  const files = { stat: statOf, list, readText, env };
  // CI checks a repository out into a directory of any name.
  const defaultName = env["FLEETCTL_PROJECT"];
  const load = (name?: string) => loadProject(files, { ...options, name, defaultName });
  const named = load(options.name);
  const [only, second] = options.paths;
  if (only !== undefined && second === undefined && statOf(only)?.isDirectory === false) {
    const chosen = listChosenBeside(files, only, options.envFiles);
    const unread = chosen.filter((path) => resolve(path) !== resolve(only));
    for (const path of unread.length < chosen.length ? unread : [])
      host.warn(`${path} is not read: name it, too, or name the directory`);
  }
  const project = shortenName(named.name) === named.name ? named : load(shortenName(named.name));
  if (!SYNTAX.name.test(project.name))
    throw new DeployError(
      `${JSON.stringify(project.name)} cannot be the name of a project, which has ${NAME_RULE}: choose one with -p`,
    );
  return options.skipsDockerTools === true ? leaveOutDockerTools(project) : project;
}

/** Returns the name that {@link readProject} would give a project, or undefined for a directory without one. @throws DeployError, ComposeError */
export function readProjectName(env: ComposeHost["env"], path: string): string | undefined {
  const name = loadProjectName(
    { stat: statOf, readText, env },
    { paths: [path], defaultName: env["FLEETCTL_PROJECT"] },
  );
  return name && shortenName(name);
}

/** Asks the cluster for its machines. It is called only if a file names a machine, so `--print` usually needs no cluster. */
type ListMachines = () => Promise<readonly { readonly id: string; readonly name?: string }[]>;

type Placed = Pick<ServiceEntity, "name" | "replicas" | "volumes" | "wanted" | "stopped">;

const listPaths = (services: readonly Placed[]): string[] =>
  services.flatMap(({ volumes = [] }) => volumes.map(({ path }) => path));

async function translate(
  project: Project,
  listMachines: ListMachines,
  existing: readonly Placed[] = [],
  features?: ReadonlySet<string>,
  origin?: Origin,
): Promise<TranslatedService[]> {
  const machines = JSON.stringify(project.root).includes("node.hostname") ? await listMachines() : [];
  const find = (own: string) => existing.find(({ name }) => name === serviceName(project.name, own));
  const homes = (own: string) => {
    const { replicas = [], volumes = [] } = find(own) ?? {};
    return [...replicas, ...volumes].flatMap(({ machine }) => machine ?? []);
  };
  const translated = new Set(Array.from(project.services.keys(), (key) => serviceName(project.name, nameOf(key))));
  const others = existing.filter(({ name }) => !translated.has(name));
  return translateProject(project, new Map(machines.map(({ id, name = id }) => [name, id])), homes, {
    canWriteFiles: features?.has("writableFiles") ?? true,
    volumes: listPaths(existing),
    volumesOfOthers: listPaths(others),
    countReplicas: (own) => find(own)?.stopped?.replicas ?? find(own)?.wanted,
    origin,
  });
}

/**
 * Returns the specifications of a project's services. The first one carries the errors of the whole project, and each
 * one its warnings. By default, the cluster has all `features`.
 */
export async function readComposeSpecs(
  project: Project,
  listMachines: ListMachines,
  existing?: readonly Placed[],
  features?: ReadonlySet<string>,
  origin?: Origin,
): Promise<ServiceSpec[]> {
  const locate = (name: string) => useSlashes(join(project.directory, name));
  const specs = (await translate(project, listMachines, existing, features, origin)).map(
    (service) =>
      new ServiceSpec({
        ...service,
        format: "compose",
        path: locate(`${service.name}.container`),
        assignments: service.assignments,
        siblings: [...service.volumeFiles].map(([name, assignments]) => ({ path: locate(name), assignments })),
      }),
  );
  specs[0]?.errors.push(...project.report.errors);
  const { summary, risks } = project.report;
  for (const spec of specs) {
    spec.warnings.push(...summary);
    spec.risks.push(...risks);
  }
  return specs;
}

/** Returns the specifications of all profiles of a project, or none if all are active anyway. */
export async function readAllProfiles(
  project: Project,
  options: ProjectOptions,
  listMachines: ListMachines,
): Promise<ServiceSpec[]> {
  const defined = project.root.peek("services")?.fields.size ?? 0;
  if (defined === project.services.size) return [];
  try {
    const whole = loadProject(project.host, { ...options, name: project.name, profiles: ["*"] });
    return await readComposeSpecs(whole, listMachines);
  } catch (error) {
    // As in Compose, a mistake in an inactive service does not stop the others.
    if (error instanceof ComposeError || error instanceof DeployError) return [];
    throw error;
  }
}

/** Returns a project as the text of `.container` and `.volume` files, and reports its warnings. @throws DeployError */
export async function printProject(host: DeployHost, project: Project, listMachines: ListMachines): Promise<string> {
  const services = await translate(project, listMachines);
  reportProblems(host, [project.report]);
  return formatServices(services);
}
