import type { Project } from "../read/project.ts";
import { translateContainer } from "./container.ts";
import { type Machines, translateDeploy, translateLifecycle } from "./deploy.ts";
import { findDockerTools } from "./ingress/docker-tools.ts";
import { translateIngress } from "./ingress/index.ts";
import { findNeighbours, type Homes } from "./loopback.ts";
import { translateMounts } from "./mounts.ts";
import { translateNetworks, translatePorts } from "./network.ts";
import { tieToMachine } from "./origin.ts";
import { Output, type TranslatedService } from "./output.ts";
import { addPreStartJobs } from "./pre-start.ts";
import { translateSecrets } from "./secrets.ts";
import { NOTHING_DEPLOYED } from "./written-files.ts";

/** Translates the services of a project to `.container` files. Each key is translated, or has a warning or an error in the project's report. */
export function translateProject(
  given: Project,
  machines: Machines,
  homes: Homes = () => [],
  deployed = NOTHING_DEPLOYED,
): TranslatedService[] {
  const project = addPreStartJobs(given);
  const outputs = [...project.services]
    .filter(([key]) => !project.leftOut.has(key))
    .map(([key, service]) => new Output(project, key, service));
  // In this order: later parts depend on the settings of earlier ones.
  for (const out of outputs) {
    translateLifecycle(out);
    translateDeploy(out, machines);
    translateContainer(out);
    translateSecrets(out);
    out.service.get("profiles");
  }
  translateIngress(project, outputs);
  translateNetworks(project, outputs);
  const pinned = translateMounts(project, outputs, findNeighbours(outputs, homes), deployed);
  const keepsPorts = deployed.origin?.keepsPorts === true;
  for (const out of outputs) translatePorts(out, pinned.has(out), keepsPorts);
  if (keepsPorts) for (const out of outputs) tieToMachine(out);
  for (const key of ["version", "name", "volumes", "secrets", "configs"]) project.root.get(key);
  project.root.refuseUnread();
  return outputs;
}

/** Returns a project whose proxies and updaters for Docker are not deployed. Their labels still count. */
export function leaveOutDockerTools(project: Project): Project {
  const tools = findDockerTools(project);
  for (const service of tools.values()) {
    for (const key of service.fields.keys()) service.get(key);
    service.warn(
      "is left out: the cluster has its own ingress, restarts replicas, and updates them with fleetctl deploy",
    );
    if (service.peek("ports")?.items.some((port) => port.peek("published")?.text === "443") === true)
      service.warn(
        "served HTTPS; the ingress serves a host over plain HTTP until it has a certificate (see: fleetctl ingress --help)",
      );
  }
  if (tools.size === project.services.size)
    project.report.abort(project.root.origin, "there is no service besides the tools for Docker");
  return { ...project, leftOut: new Set(tools.keys()) };
}
