// Without the choices that the user has given fleetctl, Docker Compose would start another application.
import { posix } from "node:path";
import type { Project, ProjectOptions } from "@keelson/compose";
import { joinWords } from "./computer.ts";

/** Returns the command that starts a project under Docker, for use in the project's directory. */
export function formatComposeUp(project: Pick<Project, "directory" | "paths">, options: ProjectOptions): string {
  const shorten = (path: string) => (posix.isAbsolute(path) ? path : posix.relative(project.directory, path));
  // Compose finds the files of a directory by itself.
  const namesFiles = project.paths.some((path) =>
    options.paths.some((one) => posix.resolve(one) === posix.resolve(path)),
  );
  const files = namesFiles ? project.paths.map((path) => posix.relative(project.directory, path)) : [];
  const flags = [
    ...(options.name === undefined ? [] : ["-p", options.name]),
    ...files.flatMap((path) => ["-f", path]),
    ...(options.envFiles ?? []).flatMap((path) => ["--env-file", shorten(path)]),
    ...(options.profiles ?? []).flatMap((name) => ["--profile", name]),
  ];
  return joinWords(["docker", "compose", ...flags, "up", "-d"]);
}
