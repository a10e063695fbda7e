// Checks that the file describes what Docker runs. A forgotten file or variable may hold a password.
import { existsSync } from "node:fs";
import { posix } from "node:path";
import type { Project } from "@keelson/compose";
import { listRetargetedPorts } from "./file-ports.ts";
import type { Findings } from "./findings.ts";
import { type Process, qualifyHostName } from "./inspected.ts";
import type { DockerContainer } from "./inventory.ts";
import { listTranslated } from "./proxies.ts";
import { inspectImage } from "./running-images.ts";
import type { Comparison, Service } from "./situation.ts";

export async function checkSettings(comparison: Comparison, findings: Findings): Promise<void> {
  const { site, project } = comparison;
  for (const container of listTranslated(comparison)) {
    const { name, process, imageId } = container;
    for (const file of listUnreadFiles(project, container, site.address !== undefined))
      findings.refuse(`Docker has started ${name} with ${file}, which this command does not read. Name that file, too`);
    const image = process.Env === undefined ? undefined : (await inspectImage(site.docker, imageId))?.Config;
    const service = project.services.get(container.service);
    if (service === undefined) continue;
    const changed = listRetargetedPorts(service, container.ports).map((port) => `the target of port ${port}`);
    const wantsHostNetwork = service.peek("network_mode")?.text === "host";
    if (wantsHostNetwork !== container.usesHostNetwork) changed.push("its network mode");
    if (image !== undefined) changed.push(...listChanges(service, process, image ?? {}));
    if (changed.length > 0)
      findings.refuse(
        `${name} differs from the files here in ${changed.join(", ")}. Name the same files and --env-file, and set the same variables, as for Docker. Proxy variables from Docker's own settings belong in the file. If you want the change, recreate the container with docker compose first`,
      );
  }
}

/** On the same server, a file that no longer exists was renamed or merged into another. */
function listUnreadFiles(project: Project, { directory, files }: DockerContainer, isElsewhere: boolean): string[] {
  if (directory === undefined) return [];
  const read = project.paths.map((path) => posix.relative(project.directory, path));
  const names = files.map((file) => posix.resolve(directory, file)).filter((file) => isElsewhere || existsSync(file));
  return names.map((file) => posix.relative(directory, file)).filter((name) => !read.includes(name));
}

export function readVariables({ Env }: Process): Map<string, string> {
  const assignments = (Env ?? []).filter((text) => text.includes("="));
  return new Map(assignments.map((text) => [text.slice(0, text.indexOf("=")), text.slice(text.indexOf("=") + 1)]));
}

/** Returns the names of the settings in which a container differs from what its image and its service give. */
export function listChanges(service: Service, present: Process, image: Process): string[] {
  const changed = listChangedVariables(service, present, image).map((name) => `the variable ${name}`);
  if (hasOtherCommand(service, present, image)) changed.push("its command");
  // An empty user is the default one.
  const wantedUser = service.peek("user")?.text || image.User || undefined;
  const presentUser = present.User || undefined;
  if (wantedUser !== presentUser) changed.push("its user");
  const wantedDirectory = service.peek("working_dir")?.text || image.WorkingDir;
  if (resolveDirectory(wantedDirectory) !== resolveDirectory(present.WorkingDir)) changed.push("its working directory");
  const hostName = service.peek("hostname")?.text;
  if (hostName && hostName !== present.Hostname && hostName !== qualifyHostName(present)) changed.push("its host name");
  return [...changed, ...listChangedRoutes(service, present, image).map((name) => `the label ${name}`)];
}

const resolveDirectory = (path = ""): string => posix.resolve("/", path);

/** The labels of Traefik say who may reach a service. */
function listChangedRoutes(service: Service, present: Process, image: Process): string[] {
  const wanted = new Map(Object.entries(image.Labels ?? {}));
  for (const [name, node] of service.peek("labels")?.fields ?? []) wanted.set(name, node.text);
  const found = new Map(Object.entries(present.Labels ?? {}));
  return listDifferentKeys(wanted, found).filter((name) => name.startsWith("traefik."));
}

function listDifferentKeys(a: ReadonlyMap<string, string>, b: ReadonlyMap<string, string>): string[] {
  const keys = new Set([...a.keys(), ...b.keys()]);
  return [...keys].filter((key) => a.get(key) !== b.get(key));
}

function listChangedVariables(service: Service, present: Process, image: Process): string[] {
  const wanted = readVariables(image);
  const given = service.peek("environment")?.fields ?? new Map<string, Service>();
  for (const [name, node] of given)
    if (node.value === null) wanted.delete(name);
    else wanted.set(name, node.text);
  return listDifferentKeys(wanted, readVariables(present));
}

function hasOtherCommand(service: Service, present: Process, image: Process): boolean {
  const readWords = (key: string) => service.peek(key)?.items.map(({ text }) => text);
  const entrypoint = readWords("entrypoint");
  const command = readWords("command");
  // A service that has its own entrypoint does not inherit the command of its image.
  const inherited = entrypoint?.some((word) => word !== "") ? [] : image.Cmd;
  const join = (...lists: (readonly string[] | null | undefined)[]) =>
    JSON.stringify(lists.flat().filter((word) => Boolean(word)));
  const wanted = join(entrypoint ?? image.Entrypoint, command?.length ? command : inherited);
  return wanted !== join(present.Entrypoint, present.Cmd);
}
