// Decides what a takeover does with each container, mount and port that Docker reports. It changes nothing.
import { nameOf, type Project } from "@keelson/compose";
import { CommandError } from "../io.ts";
import { checkAccess } from "./access.ts";
import { type Awaited, planBootOrder } from "./boot-order.ts";
import { checkDaemonSettings } from "./daemon-settings.ts";
import { type DataPlan, planData } from "./data-plan.ts";
import { checkDevices } from "./devices.ts";
import { Findings } from "./findings.ts";
import { checkHostPaths } from "./host-paths.ts";
import { checkDockerHostNames, checkGateways } from "./identity.ts";
import { restartsAlways } from "./inventory.ts";
import { checkLinkedTargets } from "./linked-targets.ts";
import { type Changes, explainLooseFiles, listLooseFiles, readChanges, selectNewLines } from "./loose-files.ts";
import { listSuccessions } from "./matching.ts";
import { checkDockerAddresses } from "./named-addresses.ts";
import { checkNewImages } from "./new-images.ts";
import { checkProxies } from "./proxies.ts";
import { checkDockerMounts } from "./replaced-mounts.ts";
import { checkSettings } from "./settings.ts";
import type { DockerProject, Site } from "./site.ts";
import type { Situation } from "./situation.ts";
import { checkFileServers, checkInlineFiles, checkInternalNetworks, checkSubpaths } from "./stale-containers.ts";
import { checkStoppedContainers, hasReplicas } from "./stopped-services.ts";

export interface Plan extends DataPlan {
  readonly awaited: readonly Awaited[];
  /** What happens to everything that is not copied, in words. */
  readonly steps: readonly string[];
}

/** @throws CommandError with all problems */
export async function planTakeover(situation: Situation): Promise<Plan> {
  const findings = new Findings();
  checkContainers(situation, findings);
  await checkStoppedContainers(situation, findings);
  await checkSettings(situation, findings);
  await checkInlineFiles(situation, findings);
  await checkDaemonSettings(situation, findings);
  const awaited = await planBootOrder(situation, findings);
  const data = await planData(situation, findings);
  checkNewImages(situation, situation.onNewImages ?? [], findings);
  await checkHostPaths(situation, findings);
  await checkDevices(situation, findings);
  await checkDockerMounts(situation, findings);
  await checkLinkedTargets(situation, findings);
  await checkLooseFiles(situation, findings);
  await checkDockerHostNames(situation, findings);
  await checkGateways(situation, findings);
  await checkDockerAddresses(situation, findings);
  checkInternalNetworks(situation, findings);
  checkFileServers(situation, findings);
  checkSubpaths(situation, findings);
  await checkAccess(situation, findings);
  await checkProxies(situation, findings);
  findings.check();
  return { ...data, awaited, steps: findings.steps };
}

/** Only containers say where the data is and who reaches it. @throws CommandError */
export function requireContainers(site: Site, project: Project, docker: DockerProject): void {
  if (docker.containers.length === 0) {
    const projects = new Set(docker.others.map((other) => other.project).filter((name) => name !== undefined));
    const choice =
      projects.size === 0 ? "" : ` To name another project, use -p. Docker has ${[...projects].join(", ")}`;
    throw new CommandError(
      `Docker on ${site.docker.name} has no containers of the Compose project ${site.project}. After docker compose down, run docker compose create there.${choice}`,
    );
  }
  const findings = new Findings();
  for (const [key, service] of project.services) {
    if (project.leftOut.has(key) || docker.containers.some((one) => one.service === key && !one.isOneOff)) continue;
    if (!hasReplicas(service) && service.peek("volumes") === undefined) continue;
    const command = hasReplicas(service) ? "up -d" : `create --scale ${key}=1 ${key}`;
    findings.refuse(
      `Docker has no container of the service ${key}, so its data cannot be found. Run docker compose ${command} there`,
    );
  }
  findings.check();
}

function checkContainers({ project, docker, replicas }: Situation, findings: Findings): void {
  const successors = listSuccessions(replicas, docker.containers).map(({ container }) => container);
  for (const { name, restart, service } of successors.filter(restartsAlways)) {
    const definition = project.services.get(service);
    if ((definition?.peek("restart") ?? definition?.peek("deploy")?.peek("restart_policy")) === undefined)
      findings.refuse(`Docker restarts ${name}, but the file does not say so. Add restart: ${restart} to its service`);
  }
  for (const { name, isRunning, service } of successors)
    if (isRunning && project.services.get(service)?.peek("pre_stop") !== undefined)
      findings.refuse(
        `${name} has a pre_stop hook, which only Docker Compose can run. Run docker compose stop first, and repeat the command`,
      );
  for (const { name, isRunning, isOneOff, service } of docker.containers) {
    if (!isOneOff && replicas.some((replica) => replica.service === nameOf(service))) continue;
    if (isRunning && isOneOff)
      findings.refuse(`${name} is still running a command of docker compose run. Wait for it, or stop it`);
    else if (isRunning && !project.leftOut.has(service))
      findings.refuse(
        `Docker runs ${name}, but this deploy has no service ${service}. Add its file or its --profile, or stop that container`,
      );
    else findings.plan(`leave ${name} with Docker`);
  }
}

/**
 * Returns the changes that it has judged, by container.
 * @param judged the result of an earlier call, whose changes it skips
 */
export async function checkLooseFiles(
  { site, docker, replicas, forgetData }: Situation,
  findings: Findings,
  judged?: ReadonlyMap<string, Changes>,
): Promise<Map<string, Changes>> {
  const changes = new Map<string, Changes>();
  for (const { container, replica } of listSuccessions(replicas, docker.containers)) {
    const { id, name } = container;
    const earlier = judged?.get(id);
    const current = await readChanges(site.docker, container, earlier);
    changes.set(id, current);
    // Compose copies some secrets and configs into the container.
    const sent = replica.mounts.filter(({ kind }) => kind === "sent").map(({ target }) => target);
    const files = await listLooseFiles(site.docker, container, selectNewLines(current, earlier), sent);
    if (files.length === 0) continue;
    if (forgetData.includes(name)) findings.plan(`drop the changes that ${name} has made outside of its volumes`);
    else findings.refuse(explainLooseFiles(name, files, "docker cp"));
  }
  return changes;
}
