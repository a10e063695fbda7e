// Where a machine keeps its copies of the directories and files of a project.
import { hash } from "node:crypto";
import { posix } from "node:path";
import { PROJECTS } from "./colocate.ts";

/** Returns where a machine keeps the copy of a relative path. */
export const locateCopy = (project: string, source: string): string =>
  posix.join("/var/lib", PROJECTS, project, source.replaceAll(/(?<=\/)\.\.(?=\/|$)/g, "_parent"));

/** A file gets no directory of its own, in which the container of a later deploy could replace it with a link to the machine's files. */
export function flatten(source: string): string {
  const name = source.slice("./".length);
  if (/^\w[\w.-]{0,99}$/.test(name)) return name;
  return `${name.replaceAll(/[^\w.-]|^[.-]/g, "_").slice(0, 90)}.${hash("sha256", name).slice(0, 8)}`;
}
