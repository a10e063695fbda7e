// Keeps a project that has run under Docker from starting on empty volumes. An application without its data may offer its installer to the public.
import { basename } from "node:path/posix";
import type { Project } from "@keelson/compose";
import type { ServiceEntity } from "@keelson/services/client";
import { type Definition, listVolumes } from "@keelson/services/definition";
import { CommandError, type Context } from "../io.ts";
import { findLocalData } from "../takeover/local-data.ts";
import { inspectPaths } from "./machine-paths.ts";

const OURS = /^\/var\/lib\/rkt\/volumes\/[A-Za-z0-9][\w.-]*$/;

/** Where Docker's packages and its snap keep their data by default. */
const DATA_ROOTS = ["/var/lib/docker", "/var/snap/docker/common/var-lib-docker"];

/** Returns the directories in which Docker would keep the volume of the same name. */
const locateInDocker = (path: string): string[] => DATA_ROOTS.map((root) => `${root}/volumes/${basename(path)}/_data`);

/** Refuses new services that would start without data that Docker has on a machine of the cluster. @throws CommandError */
export async function checkDockerVolumes(
  context: Context,
  definitions: readonly Definition[],
  existing: readonly ServiceEntity[],
  project?: Project,
): Promise<void> {
  const fresh = definitions.filter((definition) => !existing.some(({ name }) => name === definition.name));
  const local = project === undefined ? [] : await findLocalData(context, project, fresh);
  const found = local.length > 0 ? local : await findByName(context, fresh);
  if (found.length === 0) return;
  throw new CommandError(
    [
      `Docker has data of this project, but the services would start without it: ${found.join(", ")}`,
      existing.some((one) => one.project === project?.name)
        ? "Since the project already has services here, bring it along with fleetctl volume import."
        : "To bring it along, run fleetctl deploy --from-docker as root on that machine.",
      "To start without it, add --start-empty.",
    ].join("\n"),
  );
}

/** From another computer, only named volumes can be found. */
async function findByName(context: Context, definitions: readonly Definition[]): Promise<string[]> {
  const mounted = definitions.flatMap(({ name, options }) => listVolumes(options, `${name}@1.service`));
  const paths = [...new Set(mounted.map(({ path }) => path))].filter((path) => OURS.test(path));
  const inDocker = (await inspectPaths(context, paths.flatMap(locateInDocker))).filter(({ exists }) => exists);
  const findInDocker = (path: string) => inDocker.filter((one) => locateInDocker(path).includes(one.path));
  const shared = paths.filter((path) => findInDocker(path).length > 0);
  const own = await inspectPaths(context, shared);
  return shared
    .filter((path) => !own.some((one) => one.path === path && one.exists))
    .flatMap((path) => findInDocker(path).map(({ machine: { id, name = id } }) => `${basename(path)} on ${name}`));
}
