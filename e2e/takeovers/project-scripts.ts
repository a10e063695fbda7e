// Scripts that give a project its past under Docker.
import { posix } from "node:path";
import { formatComposeFile } from "./compose-file.ts";
import { formatAsHost, formatAsService, formatFindProcess, listHostPaths, UNMOUNTED } from "./file-scripts.ts";
import { type Access, findHostPath, isBind, listMounts, type Mount, type Project, type Service } from "./model.ts";
import { formatWrite, quote } from "./shell.ts";

/** Writes what the project's repository has into a new directory, and goes there. */
export function formatCheckout(project: Project, directory: string, release: number): string {
  const lines = [`mkdir -p ${directory}`, `cd ${directory}`];
  lines.push(formatWrite("compose.yaml", formatComposeFile(project, release)));
  const binds = listMounts(project).filter(isBind);
  for (const { kind, source, isReadOnly } of binds.filter(({ isTracked }) => isTracked)) {
    const path = quote(source);
    if (kind === "file") lines.push(`echo setting >${path}`);
    else if (isReadOnly || source === ".") lines.push(`mkdir -p ${path}; echo code | tee ${path}/{code,obsolete}`);
    else lines.push(`mkdir -p ${path}; touch ${path}/.gitkeep`);
  }
  return lines.join("\n");
}

/** Creates the project's files and starts it under Docker. */
export function formatStart(project: Project): string {
  const prepared = listMounts(project).filter(({ access }) => access !== undefined);
  return [
    formatCheckout(project, project.directory, 1),
    ...prepared.flatMap((mount) => formatPrepareHostPath(project, mount)),
    formatAsHost(["fill", "host", ...listHostPaths(project, prepared)]),
    "docker compose up -d",
    ...project.services.flatMap(formatPrepareVolumes),
  ].join("\n");
}

function formatAccess({ owner, mode }: Access, path: string): string {
  return `chown ${owner} "${path}"; chmod ${mode} "${path}"`;
}

function formatPrepareHostPath(project: Project, mount: Mount): string[] {
  const path = findHostPath(project, mount);
  if (path === undefined || mount.access === undefined) return [];
  const directory = mount.kind === "file" ? posix.dirname(path) : path;
  const lines = [`mkdir -p ${quote(directory)}`];
  if (mount.kind === "file") lines.push(`echo setting >${quote(path)}`);
  return [...lines, formatAccess(mount.access, path)];
}

/** Does what the entrypoint of an image would do with a new volume. */
function formatPrepareVolumes(service: Service): string[] {
  const commands: string[] = [];
  for (const mount of service.mounts) {
    if (isBind(mount) || mount.isReadOnly || mount.access === undefined) continue;
    commands.push(formatAccess(mount.access, mount.target));
  }
  if (commands.length === 0) return [];
  return [`docker compose exec -T -u 0 ${service.name} sh -ec ${quote(commands.join("; "))}`];
}

/** Succeeds when all services of a project listen. */
export function formatIsUp(project: Project): string {
  const check = (service: Service) =>
    `grep -q ' 0100007F:1B58 ' /proc/$(${formatFindProcess(project, service)})/net/tcp`;
  return project.services.map(check).join("\n");
}

/** Lets the services write their first files, and creates the obstacles that are not in the Compose file. */
export function formatFirstUse(project: Project): string {
  const lines = [`cd ${project.directory}`];
  for (const service of project.services) {
    const paths = service.mounts.map(({ target }) => target);
    const obstacle = service === project.services.at(-1) ? project.obstacle : undefined;
    if (obstacle === "files outside the mounts") paths.push(UNMOUNTED);
    lines.push(formatAsService(project, service, ["fill", service.name, ...paths]));
    if (obstacle === "service without a container") lines.push(`docker compose rm --stop --force ${service.name}`);
  }
  return lines.join("\n");
}
