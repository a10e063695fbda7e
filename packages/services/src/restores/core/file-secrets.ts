// The variables of a Compose service, and its secrets with `file:` or `environment:`, are files of its revision. So a
// restore would take them back with the code, although the user may have revoked their values.

import type { ServiceView } from "@keelson/service-records/core";
import type { Runtime, SavedRelease, SavedService } from "@keelson/service-records/schemas";
import { readOwn } from "../../core/catalog.ts";
import { listMembers } from "../../core/history.ts";

type File = Runtime["files"][number];

/** fleetctl gives these names to the files. */
const isSecret = ({ name }: File): boolean => name.startsWith("secret ");
const isEnvironment = ({ name }: File): boolean => name === "environment";

/** Returns the secrets of a service that keep today's values. Those of a service with volumes return with its data. */
function listKept(view: ServiceView, project: string, service: string): File[] {
  const members = listMembers(view, project);
  const ofData = members.flatMap(({ wanted }) => (wanted.hasVolumes ? wanted.runtime.files : []));
  const own = members.find(({ name }) => name === service)?.wanted.runtime.files ?? [];
  return own.filter((file) => isSecret(file) && !ofData.some(({ name }) => name === file.name));
}

/** Returns the files of an earlier service, with today's secrets. */
export function keepFileSecrets(view: ServiceView, { name, runtime }: SavedService): File[] {
  const kept = listKept(view, runtime.project, name);
  return runtime.files.map((file) => kept.find((one) => one.name === file.name) ?? file);
}

/** Names the secrets and variables that have changed since a release. The services in `scope` return to that release. */
export function describeFileSecrets(view: ServiceView, release: SavedRelease, scope: readonly string[]): string[] {
  return listMembers(view, release.project).flatMap(({ name, wanted }) => {
    const earlier = readOwn(release.services, name)?.contents;
    if (earlier === undefined) return [];
    const kept = listKept(view, release.project, name);
    const changed = wanted.runtime.files.filter(({ content }) => !earlier.includes(content));
    return changed
      .filter((file) => isSecret(file) || isEnvironment(file))
      .map((file) =>
        scope.includes(name) && !kept.includes(file)
          ? `WARNING: the ${file.name} of ${name} returns to what it was at that time. If you have replaced a password in it, deploy that change again`
          : `the ${file.name} of ${name} has changed since, and keeps its present value`,
      );
  });
}
