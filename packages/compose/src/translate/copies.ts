// Where a machine keeps its copies of the directories and files of a project.
import { hash } from "node:crypto";
import { posix } from "node:path";
import { PROJECTS } from "./colocate.ts";

/** Returns where a machine keeps the copy of a relative path. */
export const locateCopy = (project: string, source: string): string =>
  posix.join("/var/lib", PROJECTS, project, source.replaceAll(/(?<=\/)\.\.(?=\/|$)/g, "_parent"));

/**
 * Returns a name without slashes for the copy of a file. If the copy were in a subdirectory, the container of a later
 * deploy could mount that, and replace the file with a link to the machine's files.
 */
export function flatten(source: string): string {
  const name = source.slice("./".length);
  if (/^\w[\w.-]{0,99}$/.test(name)) return name;
  return `${name.replaceAll(/[^\w.-]|^[.-]/g, "_").slice(0, 90)}.${hash("sha256", name).slice(0, 8)}`;
}
