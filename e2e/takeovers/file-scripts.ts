// Scripts that make the services and the server's job use their files.
import { findHostPath, listMounts, type Mount, type Project, type Service } from "./model.ts";
import { quote } from "./shell.ts";

/** A directory of the image in which every user can write. No mount covers it. */
export const UNMOUNTED = "/var/application";

/** Prints the ids of a service's processes. */
export function formatFindProcess(project: Project, service: Service): string {
  return `pgrep -f '^perl /application/serve.pl ${project.name}-${service.name}( |$)'`;
}

/** Lets a service run files.sh, with its own user and confinement. Prints nothing if the service does not run. */
export function formatAsService(project: Project, service: Service, words: readonly string[]): string {
  return `for pid in $(${formatFindProcess(project, service)}); do
    echo ${quote(words.join("\t"))} | timeout 60 nsenter -t $pid -n busybox nc 127.0.0.1 7000 2>/dev/null || :
  done`;
}

export const formatAsHost = (words: readonly string[]): string =>
  `busybox sh /disk/application/files.sh ${quote(...words)}`;

export function listHostPaths(project: Project, mounts: readonly Mount[] = listMounts(project)): string[] {
  const paths = mounts.map((mount) => findHostPath(project, mount));
  return [...new Set(paths.filter((path) => path !== undefined))];
}

/** Lets the server's job and then the services write. The services also try it on their read-only mounts. */
export function formatRound(project: Project, round: number): string {
  const isBusy = (mount: Mount) => !mount.isIdle;
  const scripts: string[] = [];
  if (project.hasHostJob) {
    const paths = listHostPaths(project, listMounts(project).filter(isBusy));
    scripts.push(formatAsHost(["write", "host", String(round), ...paths]));
  }
  for (const service of project.services) {
    const targets = service.mounts.filter(isBusy).map(({ target }) => target);
    scripts.push(formatAsService(project, service, ["write", service.name, String(round), ...targets]));
  }
  return scripts.join("\n");
}
