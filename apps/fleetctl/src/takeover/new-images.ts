// The cluster refuses an image that would not find a service's data. In a takeover it has no earlier revision to compare
// with, so Docker's container stands for that.
import { posix } from "node:path";
import { explainLoss, readLayout, serviceName } from "@keelson/services/definition";
import { quoteShellWord } from "@keelson/types";
import type { Findings } from "./findings.ts";
import { listSuccessions, nameMount } from "./matching.ts";
import { readVariables } from "./settings.ts";
import type { Comparison, Revision } from "./situation.ts";

/** @param definitions the services that start on other images than Docker's */
export function checkNewImages(comparison: Comparison, definitions: readonly Revision[], findings: Findings): void {
  const { project, docker, replicas, forgetData } = comparison;
  for (const { container, replica } of listSuccessions(replicas, docker.containers)) {
    const definition = definitions.find(({ name }) => name === serviceName(project.name, replica.service));
    if (definition === undefined) continue;
    const after = { ...definition, image: definition.image };
    const unit = `${definition.name}@${replica.index}.service`;
    const database = readVariables(container.process).get("PGDATA");
    const before = {
      ...readLayout(after, unit),
      image: container.imageId,
      declared: Object.keys(container.process.Volumes ?? {}),
      dataDirectory: database && posix.resolve("/", database),
    };
    for (const mount of container.mounts.filter(({ isWritable }) => isWritable)) {
      const name = nameMount(container, mount);
      const ours = replica.mounts.find(({ target }) => target === mount.target);
      if (ours?.kind !== "data" || forgetData.includes(`${name}:image`)) continue;
      const loss = explainLoss({ unit, path: ours.path }, before, after);
      if (loss !== undefined)
        findings.refuse(
          `with the new image, the data in ${name} ${loss}. Take the project over without --build and --image, and upgrade it afterwards. If the image migrates that data itself, add --forget-data ${quoteShellWord(`${name}:image`)}`,
        );
    }
  }
}
