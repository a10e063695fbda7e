import type { ServiceView } from "@keelson/service-records/core";
import { readContainerFacts } from "@keelson/service-records/core";
import { nameInProject, replicaUnit } from "@keelson/service-records/schemas";
import { startCommands, type UnitOption } from "@keelson/unit";
import type { Proposal } from "../../core/proposal.ts";
import { listVolumes, overlap } from "./volumes.ts";

/** A service or unit that writes to a volume which another service is about to get. */
export interface Rival {
  readonly name: string;
  readonly path: string;
  /** Whether both look like the same program, as after a rename. Other services may share a volume on purpose. */
  readonly isTwin: boolean;
}

const stripVersion = (image = ""): string => image.replace(/(?::[\w.-]+)?(?:@.*)?$/, "");

/** Returns the command that a unit or its container runs. */
function formatCommand({ options, container }: Pick<Proposal, "options" | "container">): string {
  if (container === undefined) return JSON.stringify(startCommands(options).at(-1));
  return JSON.stringify([container.words.filter(({ flag }) => flag === "--exec"), container.command]);
}

/** Returns the running writers of the volumes to which a proposal begins to write. Jobs, such as backups, do not count. */
export function findRivals(view: ServiceView, proposal: Proposal): Rival[] {
  const { name, options, runtime, settings, image, imageConfig } = proposal;
  const first = replicaUnit(name, 1);
  const written = (file: readonly UnitOption[], unit: string) =>
    listVolumes(file, unit).filter(({ isWritable }) => isWritable);
  const known = written(view.fleet.unit(first)?.options ?? [], first).map(({ path }) => path);
  const gained = written(options, first).filter(({ path }) => !known.includes(path));
  if (gained.length === 0 || runtime.isJob || settings.replicas === 0) return [];
  const own = nameInProject(runtime.project, name);
  return [...view.fleet.eachUnit()].flatMap((unit) => {
    const other = unit.name.replace(/(?:@.*)?\.service$/, "");
    if (other === name || unit.desired !== "launched" || unit.requirements.isRun) return [];
    const isReplica = unit.requirements.service !== undefined;
    // Volumes are not per project, so a change of `Project=` is a rename, too.
    const hasSameName = other.toLowerCase() === own || (isReplica && own !== name && other.endsWith(`-${own}`));
    const hasSameImage =
      isReplica && stripVersion(view.get("service", other)?.history.at(-1)?.image) === stripVersion(image);
    return written(unit.options, unit.name).flatMap(({ path, target }) => {
      const shared = gained.find((volume) => overlap(volume.path, path));
      if (shared === undefined) return [];
      const isDataDirectory = target !== undefined && imageConfig?.volumes.some((one) => overlap(one, target)) === true;
      // The rival may be a plain unit, which has no revision.
      const command = formatCommand({ options: unit.options, container: readContainerFacts(unit.options) });
      const signs = [hasSameImage, isDataDirectory, command === formatCommand(proposal)];
      const isAlike = shared.target === target && signs.filter(Boolean).length >= 2;
      const isLocal = shared.path === path && unit.requirements.volumes?.includes(path) === true;
      return { name: other, path, isTwin: isLocal && (hasSameName || isAlike) };
    });
  });
}
