// Services that stay with Docker may have data. One in a profile may even have no container, as after
// `docker compose run --rm`.
import { existsSync } from "node:fs";
import { posix } from "node:path";
import { nameVolume, type Project } from "@keelson/compose";
import { quoteShellWord } from "@keelson/types";
import { isScratchPath } from "@keelson/unit";
import { isWithin } from "@keelson/volumes/copy";
import type { Findings } from "./findings.ts";
import type { DockerContainer, DockerMount } from "./inventory.ts";
import { listSuccessions, nameMount, type Pair } from "./matching.ts";
import { hasFiles, probe } from "./paths.ts";
import { isOfSystem } from "./same-files.ts";
import type { Comparison, Service } from "./situation.ts";

/** Returns the entries of `volumes` of the services whose profiles are not active, each with its service. */
function listInactiveMounts({ root, services }: Project): { key: string; mount: Service }[] {
  const inactive = [...(root.peek("services")?.fields ?? [])].filter(([key]) => !services.has(key));
  return inactive.flatMap(([key, service]) => (service.peek("volumes")?.items ?? []).map((mount) => ({ key, mount })));
}

/** Returns Docker's path of a writable directory or file of the host. */
function locateWritable(project: Project, containers: readonly DockerContainer[], mount: Service): string | undefined {
  const source = mount.peek("source");
  if (source === undefined || mount.peek("type")?.text !== "bind") return undefined;
  if (mount.peek("read_only")?.isTrue || isOfSystem(source.text)) return undefined;
  const relative = posix.isAbsolute(source.text) ? source.text : posix.relative(project.directory, source.filePath);
  return posix.resolve(containers[0]?.directory ?? project.directory, relative);
}

/** Returns the paths of this machine that such services write to. They stay in place, like those of the others. */
export function listInactivePaths(project: Project, containers: readonly DockerContainer[]): string[] {
  const paths = listInactiveMounts(project).map(({ mount }) => locateWritable(project, containers, mount));
  return paths.filter((path) => path !== undefined).filter((path) => existsSync(path));
}

/** Returns the name and Docker's path of an entry of `volumes`, unless its files stay in use or hold no data. */
function locateData({ site, project, docker }: Comparison, mount: Service) {
  const source = mount.peek("source");
  const [container] = docker.containers;
  if (source === undefined || container === undefined) return undefined;
  const definition = project.root.peek("volumes")?.fields.get(source.text);
  if (mount.peek("type")?.text === "volume" && definition !== undefined) {
    const name = nameVolume(container.project ?? project.name, source.text, definition);
    return { name, path: docker.volumes.get(name) };
  }
  const path = site.address === undefined ? undefined : locateWritable(project, docker.containers, mount);
  return { name: path, path };
}

/** Returns the data of the containers that no service replaces, apart from the tools for Docker. */
function listLeftData({ site, project, docker, replicas }: Comparison) {
  const successors = listSuccessions(replicas, docker.containers).map(({ container }) => container);
  const left = docker.containers.filter(
    (one) => !one.isOneOff && !successors.includes(one) && !project.leftOut.has(one.service),
  );
  const isData = ({ name, target, isVolume, isWritable }: DockerMount) =>
    isWritable && (isVolume ? !isScratchPath(target) : site.address !== undefined && !isOfSystem(name));
  return left.flatMap((container) =>
    container.mounts
      .filter(isData)
      .map((mount) => ({ key: container.service, name: nameMount(container, mount), path: mount.source })),
  );
}

/** Refuses to leave behind the data of the services that are not in the file, or whose profiles are not active. */
export async function checkInactiveServices(comparison: Comparison, pairs: readonly Pair[], findings: Findings) {
  const { site, project, forgetData } = comparison;
  const declared = listInactiveMounts(project).map(({ key, mount }) => ({ key, ...locateData(comparison, mount) }));
  for (const { key, name, path } of [...declared, ...listLeftData(comparison)]) {
    if (name === undefined || path === undefined) continue;
    if (pairs.some(({ ofDocker }) => isWithin(path, ofDocker)) || !hasFiles(await probe(site.docker, path))) continue;
    if (forgetData.includes(name)) findings.plan(`leave ${name} of ${key} with Docker`);
    else
      findings.refuse(
        `${name} would stay with Docker, because only ${key} uses it, which this deploy lacks. To bring that service along, add its file or its --profile here and to docker compose up. Otherwise add --forget-data ${quoteShellWord(name)}`,
      );
  }
}
