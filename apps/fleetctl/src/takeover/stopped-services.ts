// Both directions start exactly the services of the file. One that the user has stopped, such as an admin tool, must not
// return, and one that runs must not disappear.
import { nameOf } from "@keelson/compose";
import type { ServiceEntity } from "@keelson/services/client";
import { type Definition, serviceName } from "@keelson/services/definition";
import { isPublic } from "./access.ts";
import type { Findings } from "./findings.ts";
import { type DockerContainer, hasStarted, restartsAlways } from "./inventory.ts";
import { listSuccessions } from "./matching.ts";
import type { Comparison, Return, Service } from "./situation.ts";

/** The exit codes after SIGKILL and SIGTERM. */
const STOPPED_CODES = [137, 143];

/** Docker records whether a container was told to stop, but `docker inspect` leaves that out. */
const PRINT_IF_TOLD = `grep -o '"HasBeenManuallyStopped":true' "$2/containers/$1/config.v2.json" || :`;

/** Reports whether a container that is not running is a task that has ended by itself. */
async function hasFinished({ site, docker }: Comparison, container: DockerContainer): Promise<boolean> {
  if (!hasStarted(container) || restartsAlways(container) || isPublic(container)) return false;
  if (STOPPED_CODES.includes(container.exitCode)) return false;
  return (await site.docker.run(PRINT_IF_TOLD, [container.id, docker.dataRoot ?? "/var/lib/docker"])) === "";
}

/** Reports whether the file asks for any container of a service. */
export function hasReplicas(service: Service | undefined): boolean {
  const count = service?.peek("deploy")?.peek("replicas") ?? service?.peek("scale");
  return count?.text !== "0";
}

/** Refuses a takeover that would start a stopped container, unless the whole project is stopped. */
export async function checkStoppedContainers(comparison: Comparison, findings: Findings): Promise<void> {
  const { project, docker, replicas } = comparison;
  const successors = listSuccessions(replicas, docker.containers).map(({ container }) => container);
  const starting = successors.filter(({ service }) => hasReplicas(project.services.get(service)));
  for (const { name } of starting.filter(({ isPaused }) => isPaused))
    findings.refuse(
      `${name} is paused, but its service would run. Unpause it, or stop it and give the service a profile`,
    );
  const stopped = starting.filter(({ isRunning }) => !isRunning);
  if (stopped.length === starting.length) return;
  for (const container of stopped)
    if (!(await hasFinished(comparison, container)))
      findings.refuse(
        `${container.name} is stopped, but its service would start. Start it, or give the service a profile`,
      );
}

/**
 * Refuses a way back that would start a service that is stopped, scaled to 0 or destroyed, unless all of them are.
 * @param definitions the services of the file
 */
export function checkStoppedServices(
  definitions: readonly Pick<Definition, "name" | "settings" | "runtime">[],
  services: readonly Pick<ServiceEntity, "name" | "wanted">[],
  forgetData: readonly string[],
  findings: Findings,
): void {
  const starting = definitions.filter(({ settings, runtime }) => !runtime.isJob && settings.replicas !== 0);
  const stopped = starting.filter(({ name }) => !services.some((one) => one.name === name && one.wanted > 0));
  if (stopped.length === starting.length) return;
  for (const { name } of stopped.filter((one) => !forgetData.includes(`${one.name}:stopped`)))
    findings.refuse(
      `${name} is not running, but docker compose up would start it. Give the service a profile in the file. To have it started, add --forget-data ${name}:stopped`,
    );
}

/** Refuses a way back that would end a running service. Without a container, its ports cannot be checked, either. */
export function checkRunningServices({ project, docker, services, active }: Return, findings: Findings): void {
  const created = active.filter((key) => docker.containers.some((one) => one.service === key && !one.isOneOff));
  const known = created.map((key) => serviceName(project.name, nameOf(key)));
  for (const { name } of services.filter((one) => one.wanted > 0 && !known.includes(one.name)))
    findings.refuse(
      `${name} is running, but Docker would not start it. Run docker compose create, and give both commands its file or its --profile. If you do not need it, run fleetctl stop ${name}`,
    );
}
