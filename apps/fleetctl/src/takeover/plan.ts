// Decides what a takeover does with each container, mount and port that Docker reports. It changes nothing.
import { nameOf, type Project } from "@keelson/compose";
import { CommandError } from "../io.ts";
import { checkAccess } from "./access.ts";
import { type DataPlan, planData } from "./data-plan.ts";
import { Findings } from "./findings.ts";
import { explainLooseFiles, listLooseFiles } from "./loose-files.ts";
import { listSuccessions } from "./matching.ts";
import { checkSettings } from "./settings.ts";
import type { DockerProject, Site } from "./site.ts";
import type { Situation } from "./situation.ts";

export interface Plan extends DataPlan {
  /** What happens to everything that is not copied, in words. */
  readonly steps: readonly string[];
}

/** @throws CommandError with all problems */
export async function planTakeover(situation: Situation): Promise<Plan> {
  const findings = new Findings();
  checkContainers(situation, findings);
  await checkSettings(situation, findings);
  const data = await planData(situation, findings);
  await checkLooseFiles(situation, findings);
  await checkAccess(situation, findings);
  findings.check();
  return { ...data, steps: findings.steps };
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
    const count = service.peek("deploy")?.peek("replicas") ?? service.peek("scale");
    if (count?.text !== "0")
      findings.refuse(
        `Docker has no container of the service ${key}, so its data cannot be found. Run docker compose up -d there`,
      );
  }
  findings.check();
}

function checkContainers({ project, docker, replicas }: Situation, findings: Findings): void {
  for (const { name, isRunning, isOneOff, service } of docker.containers) {
    if (!isOneOff && replicas.some((replica) => replica.service === nameOf(service))) continue;
    if (isRunning && isOneOff)
      findings.refuse(`${name} is still running a command of docker compose run. Wait for it, or stop it`);
    else if (isRunning && !project.leftOut.has(service))
      findings.refuse(
        `Docker runs ${name}, but this deploy has no service ${service}. Add its file or its --profile, or stop that container`,
      );
    else findings.plan(`leave ${name} with Docker, together with any data that only it uses`);
  }
}

async function checkLooseFiles({ site, docker, replicas, forgetData }: Situation, findings: Findings): Promise<void> {
  for (const { container, replica } of listSuccessions(replicas, docker.containers)) {
    const { name } = container;
    // Compose copies some secrets and configs into the container.
    const sent = replica.mounts.filter(({ kind }) => kind === "sent").map(({ target }) => target);
    const files = (await listLooseFiles(site.docker, container)).filter((path) => !sent.includes(path));
    if (files.length === 0) continue;
    if (forgetData.includes(name))
      findings.plan(`leave the files behind that ${name} has written outside of its volumes`);
    else findings.refuse(explainLooseFiles(name, files, "docker cp"));
  }
}
