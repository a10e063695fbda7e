// A repeated takeover does not compare the files with Docker's containers again, so they must be the same as before.
// The new shell may lack a variable that holds a password.
import { createHash } from "node:crypto";
import type { Project } from "@keelson/compose";
import { CommandError } from "../io.ts";
import type { TakeoverRecord } from "./record.ts";
import type { Service } from "./situation.ts";
import { listInlineFiles } from "./stale-containers.ts";

function toPlain(node: Service | undefined): unknown {
  const value = node?.value;
  if (value instanceof Map) return [...value].map(([key, field]) => [key, toPlain(field)]);
  return Array.isArray(value) ? value.map(toPlain) : value;
}

/** Returns a checksum of what a project means with the present variables, files and profiles. */
export function digestProject(project: Project): string {
  const deployed = [...project.services].filter(([key]) => !project.leftOut.has(key));
  const services = deployed.map(([key, service]) => [key, toPlain(service), [...listInlineFiles(project, key)]]);
  const sections = ["volumes", "networks", "secrets", "configs"].map((key) => toPlain(project.root.peek(key)));
  return createHash("sha256")
    .update(JSON.stringify([services, sections]))
    .digest("hex");
}

/** @throws CommandError if a project has changed since the takeover checked it */
export function requireSameProject(
  project: Project,
  { projectDigest }: Pick<TakeoverRecord, "projectDigest">,
  forgetData: readonly string[],
): void {
  const consent = `${project.name}:settings`;
  if (projectDigest === undefined || projectDigest === digestProject(project) || forgetData.includes(consent)) return;
  throw new CommandError(
    `the settings of ${project.name} differ from those with which the takeover began. Name the same files, profiles and --env-file, and set the same variables. If you have changed them on purpose, add --forget-data ${consent}`,
  );
}
