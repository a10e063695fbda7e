// A service in a profile may have data but no container, as after `docker compose run --rm`.
import { posix } from "node:path";
import { nameVolume, OF_MACHINE } from "@keelson/compose";
import { quoteShellWord } from "@keelson/types";
import { isWithin } from "@keelson/volumes/copy";
import type { Findings } from "./findings.ts";
import type { Pair } from "./matching.ts";
import { hasFiles, probe } from "./paths.ts";
import type { Comparison, Service } from "./situation.ts";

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
  if (site.address === undefined || mount.peek("read_only")?.isTrue || OF_MACHINE.test(source.text)) return undefined;
  const relative = posix.isAbsolute(source.text) ? source.text : posix.relative(project.directory, source.filePath);
  const path = posix.resolve(container.directory ?? project.directory, relative);
  return { name: path, path };
}

/** Refuses to leave behind the data of the services whose profiles are not active. */
export async function checkInactiveServices(comparison: Comparison, pairs: readonly Pair[], findings: Findings) {
  const { site, project, forgetData } = comparison;
  for (const [key, service] of project.root.peek("services")?.fields ?? []) {
    if (project.services.has(key)) continue;
    for (const mount of service.peek("volumes")?.items ?? []) {
      const { name, path } = locateData(comparison, mount) ?? {};
      if (name === undefined || path === undefined) continue;
      if (pairs.some(({ ofDocker }) => isWithin(path, ofDocker)) || !hasFiles(await probe(site.docker, path))) continue;
      if (forgetData.includes(name)) findings.plan(`leave ${name} of ${key} with Docker`);
      else
        findings.refuse(
          `${name} would stay with Docker, because only ${key} uses it, whose profile is not active. To bring that service along, add its --profile here and to docker compose create. Otherwise add --forget-data ${quoteShellWord(name)}`,
        );
    }
  }
}
