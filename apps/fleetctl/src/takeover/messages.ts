// What a takeover says at its end.
import type { Definition } from "@keelson/services/definition";
import { publishedPorts } from "@keelson/unit";
import { isWithin, PROJECT_DIRECTORY } from "@keelson/volumes/copy";
import { THIS_MACHINE } from "./computer.ts";
import type { Remembered } from "./container-scripts.ts";
import type { DockerContainer } from "./inventory.ts";
import { hasFiles, probe } from "./paths.ts";
import { locateBackups, type TakeoverRecord } from "./record.ts";
import { readDockerProject, type Site } from "./site.ts";

export const UNDECIDED =
  "Docker's containers stay stopped, because the services may have newer data. Repeat the command to finish the takeover, or go back with fleetctl destroy --to-docker";

async function describeBackups({ project }: Site): Promise<string> {
  const found = await probe(THIS_MACHINE, locateBackups(project));
  return hasFiles(found)
    ? `The files that are used in place have a copy from before the takeover in ${found.path}.\n`
    : "";
}

export async function describeSuccess(
  site: Site,
  services: readonly Definition[],
  record: TakeoverRecord,
): Promise<string> {
  const publishing = services.filter(({ options }) => publishedPorts(options).length > 0).map(({ name }) => name);
  const pause = `As under Docker, an update of ${publishing.join(" or ")} interrupts its ports. To avoid that, give them to the cluster's proxy with mode: ingress.\n`;
  const done = `${site.project} now runs on Keelson. Docker keeps its stopped containers and its old volumes, which no job should read any more.\n`;
  const moved = (record.origin?.paths ?? [])
    .filter(({ path }) => isWithin(path, PROJECT_DIRECTORY))
    .map(
      ({ source, path }) =>
        `${source} is now at ${path}. Edit it there: the services do not mount the project's copy.\n`,
    );
  return (publishing.length > 0 ? pause : "") + moved.join("") + (await describeBackups(site)) + done;
}

/**
 * Says how a failed takeover has left the application.
 * @param containers as they are now
 */
export function describeOutcome(
  project: string,
  before: readonly Remembered[],
  containers: readonly DockerContainer[],
): string {
  const wanted = before.filter(({ isRunning, isOneOff }) => isRunning && !isOneOff);
  const isUp = wanted.every(({ id }) => containers.some((one) => one.id === id && one.isRunning));
  const data = "with everything that the services have written meanwhile";
  if (wanted.length > 0 && isUp) return `${project} runs on Docker again, ${data}.`;
  return `Docker has ${project} again, ${data}, but is not running all of it. Start it with docker compose up -d.`;
}

export async function describeReturn(site: Site, record: TakeoverRecord): Promise<string> {
  const { containers } = await readDockerProject(site);
  return (await describeBackups(site)) + describeOutcome(site.project, record.containers, containers);
}
