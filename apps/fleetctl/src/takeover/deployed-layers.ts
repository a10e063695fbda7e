// Finds what the services have changed outside of their volumes, which the way back would lose.
import { posix } from "node:path";
import { nameOf } from "@keelson/compose";
import { serviceName } from "@keelson/services/definition";
import { quoteShellWord } from "@keelson/types";
import type { Findings } from "./findings.ts";
import { explainLooseFiles, listLayerFiles, readStamps } from "./loose-files.ts";
import type { OtherMount } from "./matching.ts";
import { listSecretsAndConfigs } from "./read-files.ts";
import { isOfSystem } from "./same-files.ts";
import type { Return } from "./situation.ts";

/** Returns the paths at which a service gets volumes, secrets and configs. */
export function listTargets({ project, docker }: Pick<Return, "project" | "docker">, name: string): string[] {
  const isOwn = (key: string) => serviceName(project.name, nameOf(key)) === name;
  const [key = "", service] = project.services.entries().find(([one]) => isOwn(one)) ?? [];
  const volumes = (service?.peek("volumes")?.items ?? []).flatMap((item) => item.peek("target")?.text ?? []);
  const mounts = docker.containers.filter((one) => isOwn(one.service)).flatMap((one) => one.mounts);
  const others = [...listSecretsAndConfigs(project, key), ...mounts].map(({ target }) => target);
  return [...volumes.map((path) => posix.join("/", path)), ...others];
}

/** Destroying a service deletes what its containers have changed outside of their volumes, even if it is stopped. */
export async function checkLayers(situation: Return, findings: Findings): Promise<void> {
  const { context, site, project, docker, services, forgetData } = situation;
  const hasOtherMachines = (await context.client.machines()).length > 1;
  for (const { name, replicas, stopped, job } of services) {
    if (job !== undefined || forgetData.includes(name)) continue;
    const container = docker.containers.find((one) => serviceName(project.name, nameOf(one.service)) === name);
    const readOriginals = async () => (container === undefined ? new Map() : await readStamps(site.docker, container));
    const files = await listLayerFiles(name, listTargets(situation, name), readOriginals);
    const isElsewhere = replicas.some(({ machine = site.machine.name }) => machine !== site.machine.name);
    // A stopped service that has no layer on this machine may have left one on another.
    const mayHaveRunElsewhere = files === undefined && stopped !== undefined && hasOtherMachines;
    if (files !== undefined && files.length > 0)
      findings.refuse(explainLooseFiles(name, files, "fleetctl cp while the service runs"));
    else if (isElsewhere || mayHaveRunElsewhere)
      findings.refuse(
        `${name} may have changed files outside of its volumes on another machine, where this command cannot look. If it keeps no data there, add --forget-data ${quoteShellWord(name)}`,
      );
  }
}

/** A deploy gives each of several replicas its own copy of a writable file, but Docker has only one place for them. */
export function checkPrivateCopies(others: readonly OtherMount[], forgetData: readonly string[], findings: Findings) {
  const ofUser = others.filter(({ mount }) => mount.isWritable && !isOfSystem(mount.name));
  for (const { container, mount, counterpart } of ofUser)
    if (counterpart?.kind === "sent" && !forgetData.includes(mount.name))
      findings.refuse(
        `each replica of ${container.service} has its own copy of ${mount.name}, whose changes would be lost. Save them with fleetctl cp, and then add --forget-data ${quoteShellWord(mount.name)}`,
      );
}
