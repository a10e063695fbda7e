// Docker Compose does not replace a container after every change of the file. It keeps the secrets and configs that it
// has copied into it, a volume whose `name` has changed, and the settings of its volumes and networks.
import { posix } from "node:path";
import { describeNetwork, nameVolume, type Project } from "@keelson/compose";
import { quoteShellWord } from "@keelson/types";
import { DOCKER } from "./computer.ts";
import { listClosedPorts } from "./file-ports.ts";
import type { Findings } from "./findings.ts";
import { hasStarted } from "./inventory.ts";
import { listSuccessions } from "./matching.ts";
import { listTranslated } from "./proxies.ts";
import { listSecretsAndConfigs } from "./read-files.ts";
import type { Comparison } from "./situation.ts";

/** Prints a file of a container, which need not be running. Prints nothing if there is no such file. */
const PRINT_FILE = `${DOCKER} cp -L "$1:$2" - 2>/dev/null | tar -xOf - 2>/dev/null || :`;

/** Returns the secrets and configs of a service that come from a variable or from the Compose file, by their paths. */
export function listInlineFiles(project: Project, service: string): Map<string, string> {
  const files = new Map<string, string>();
  for (const { target, definition } of listSecretsAndConfigs(project, service)) {
    const variable = definition?.peek("environment")?.text;
    const text = variable === undefined ? definition?.peek("content")?.text : project.lookup(variable);
    if (text !== undefined) files.set(target, text);
  }
  return files;
}

/** Refuses a container whose copy of a secret or a config differs from the files. It may hold a revoked password. */
export async function checkInlineFiles(comparison: Comparison, findings: Findings): Promise<void> {
  const { site, project, forgetData } = comparison;
  for (const container of listTranslated(comparison)) {
    const { id, name, service } = container;
    const consent = `${name}:secrets`;
    if (forgetData.includes(consent)) continue;
    for (const [path, wanted] of listInlineFiles(project, service)) {
      const present = await site.docker.run(PRINT_FILE, [id, path]);
      // Some versions of Compose copy these files only when they start the container.
      if (present === wanted || (present === "" && !hasStarted(container))) continue;
      findings.refuse(
        `${path} in ${name} differs from the files here. Name the same files and --env-file, and set the same variables, as for Docker. If you want the change, recreate the container with docker compose and --force-recreate. If the container has changed that file itself, add --forget-data ${quoteShellWord(consent)}`,
      );
    }
  }
}

/** Returns the named volumes of the containers, each with the name and the definition that the file gives it. */
function listNamedMounts({ project, docker, replicas }: Comparison) {
  return listSuccessions(replicas, docker.containers).flatMap(({ container }) =>
    (project.services.get(container.service)?.peek("volumes")?.items ?? []).flatMap((item) => {
      const key = item.peek("source")?.text;
      const target = item.peek("target")?.text;
      if (item.peek("type")?.text !== "volume" || key === undefined || target === undefined) return [];
      const definition = project.root.peek("volumes")?.fields.get(key);
      const mount = container.mounts.find((one) => one.target === posix.resolve("/", target));
      if (definition === undefined || mount === undefined) return [];
      return { container, mount, definition, wanted: nameVolume(container.project ?? project.name, key, definition) };
    }),
  );
}

/** Refuses a container that mounts another volume than its file names. Data that goes there would soon be left behind. */
export function checkVolumeNames(comparison: Comparison, findings: Findings): void {
  for (const { container, mount, wanted } of listNamedMounts(comparison))
    if (mount.name !== wanted)
      findings.refuse(
        `${container.name} mounts ${mount.name} at ${mount.target}, but the file names ${wanted}. Run docker compose create --force-recreate`,
      );
}

/** Refuses a container that mounts a part of a volume. The cluster always mounts all of it. */
export function checkSubpaths({ docker, replicas }: Comparison, findings: Findings): void {
  for (const { container } of listSuccessions(replicas, docker.containers))
    for (const { name, subpath, target } of container.mounts)
      if (subpath !== undefined)
        findings.refuse(
          `${container.name} has only the subpath ${subpath} of ${name} at ${target}. Under Docker, stop it, copy that directory into a volume of its own, and recreate the container with that volume`,
        );
}

/** Refuses a volume that the file puts on a file server, while Docker has it on another one or in a directory. */
export function checkFileServers(comparison: Comparison, findings: Findings): void {
  for (const { mount, definition } of listNamedMounts(comparison)) {
    const wanted = definition.peek("driver_opts");
    const isOfHost = wanted?.peek("device") === undefined || /\br?bind\b/.test(wanted.peek("o")?.text ?? "");
    if (isOfHost) continue;
    const keys = ["type", "device", "o"].filter((key) => wanted.peek(key)?.text !== mount.driverOptions?.[key]);
    if (keys.length > 0)
      findings.refuse(
        `Docker has created ${mount.name} with other driver_opts than the file has (${keys.join(", ")}), so the two may have different data. Write Docker's into the file (see: docker volume inspect). Or, if the file's place has the current data, run docker compose down and docker volume rm ${mount.name}, and create the containers again`,
      );
  }
}

/** Refuses a container that would open a port again. Docker's computer may have an older `.env` or included file. */
export function checkClosedPorts({ project, docker }: Comparison, findings: Findings): void {
  for (const { name, service, ports, isOneOff } of docker.containers) {
    const definition = project.services.get(service);
    if (definition === undefined || isOneOff) continue;
    for (const port of listClosedPorts(definition, ports))
      findings.refuse(
        `${name} would open port ${port} to more hosts than the files here do. Copy them to Docker's directory, and run docker compose create --force-recreate`,
      );
  }
}

/** Refuses a network that is `internal` on only one side. */
export function checkInternalNetworks({ project, docker, replicas }: Comparison, findings: Findings): void {
  const definitions = project.root.peek("networks")?.fields;
  const keys = new Set(["default", ...(definitions?.keys() ?? [])]);
  for (const { container } of listSuccessions(replicas, docker.containers))
    for (const key of keys) {
      const wanted = describeNetwork(container.project ?? project.name, key, definitions?.get(key));
      const present = container.attachments.find(({ name }) => name === wanted.name);
      if (present === undefined || wanted.isExternal || (present.isInternal === true) === wanted.isInternal) continue;
      findings.refuse(
        `Docker's network ${wanted.name} is ${wanted.isInternal ? "not " : ""}internal, but the file says the opposite. Correct the file, or have Docker create that network again: remove it with docker network rm while the containers are stopped, and recreate them with --force-recreate`,
      );
    }
}
