// Says which files of the host a service reads, according to its Compose file. These functions are pure.
import { posix } from "node:path";
import type { Project } from "@keelson/compose";

const DIRECTORIES = { secrets: "/run/secrets", configs: "/" };

/** Returns the secrets and configs of a service, each with its path in the container and its definition. */
export function listSecretsAndConfigs({ root, services }: Project, service: string) {
  return Object.entries(DIRECTORIES).flatMap(([kind, directory]) =>
    (services.get(service)?.peek(kind)?.items ?? []).flatMap((use) => {
      const source = use.peek("source")?.text;
      if (source === undefined) return [];
      const target = posix.resolve(directory, use.peek("target")?.text ?? source);
      return { target, definition: root.peek(kind)?.peek(source) };
    }),
  );
}

/** Returns the paths here of a service's read-only mounts, secrets and configs, by their paths in the container. */
export function listReadFiles(
  project: Project,
  service: string,
  { includesWritable = false } = {},
): Map<string, string> {
  const files = new Map<string, string>();
  for (const mount of project.services.get(service)?.peek("volumes")?.items ?? []) {
    const source = mount.peek("source");
    const target = mount.peek("target")?.text;
    if (source === undefined || target === undefined || mount.peek("type")?.text !== "bind") continue;
    if (!includesWritable && mount.peek("read_only")?.isTrue !== true) continue;
    const path = source.text.startsWith("~")
      ? (project.lookup("HOME") ?? "/root") + source.text.slice(1)
      : source.filePath;
    files.set(posix.resolve("/", target), posix.resolve(path));
  }
  for (const { target, definition } of listSecretsAndConfigs(project, service)) {
    const path = definition?.peek("file")?.filePath;
    if (path !== undefined) files.set(target, posix.resolve(path));
  }
  return files;
}
