import type { ServiceView } from "@keelson/service-records/core";
import { readContainerFacts } from "@keelson/service-records/core";
import { nameInProject, replicaUnit } from "@keelson/service-records/schemas";
import { startCommands, type UnitOption } from "@keelson/unit";
import { hasData, wantsReplicas } from "../../core/progress.ts";
import { type Proposal, requirementsOf } from "../../core/proposal.ts";
import { listVolumes, overlap } from "./volumes.ts";

/** A service or unit that writes to a volume which another service is about to get. */
export interface Rival {
  readonly name: string;
  readonly path: string;
  /** Whether it has no replica now, but would write as soon as it is started or scaled up. */
  readonly isIdle: boolean;
  /** Whether the volume is on the machine's own disk, and both use all of it. */
  readonly isLocal: boolean;
  /** Whether both look like the same program, as after a rename. Other services may share a volume on purpose. */
  readonly isTwin: boolean;
}

export const stripVersion = (image = ""): string => image.replace(/(?::[\w.-]+)?(?:@.*)?$/, "");

/** Returns the command that a unit or its container runs. */
function formatCommand({ options, container }: Pick<Proposal, "options" | "container">): string {
  if (container === undefined) return JSON.stringify(startCommands(options).at(-1));
  return JSON.stringify([container.words.filter(({ flag }) => flag === "--exec"), container.command]);
}

const listWritten = (file: readonly UnitOption[], unit: string) =>
  listVolumes(file, unit).filter(({ isWritable }) => isWritable);

/** Returns the volumes to which the first replica of a service writes. */
export const listWrites = ({ name, options }: Pick<Proposal, "name" | "options">): string[] =>
  listWritten(options, replicaUnit(name, 1)).map(({ path }) => path);

/** See `Spec.writes`. */
export function listLocalWrites(proposal: Proposal): string[] {
  const { volumes: local = [] } = requirementsOf(proposal);
  const paths = listWrites(proposal);
  return local.filter((path) => paths.includes(path));
}

/** Returns the writers of the volumes to which a proposal begins to write. Jobs, such as backups, do not count. */
export function findRivals(view: ServiceView, proposal: Proposal): Rival[] {
  if (proposal.runtime.isJob) return [];
  return [...findRunningRivals(view, proposal), ...findIdleRivals(view, proposal)];
}

function findIdleRivals(view: ServiceView, proposal: Proposal): Rival[] {
  const present = view.get("service", proposal.name);
  // It is not known what a spec of version 0.6.0 writes to, so nothing counts as new.
  if (present !== undefined && hasData(present.wanted) && present.wanted.writes === undefined) return [];
  const gained = listLocalWrites(proposal).filter((path) => present?.wanted.writes?.includes(path) !== true);
  if (gained.length === 0) return [];
  const rivals: Rival[] = [];
  for (const other of view.listedServices()) {
    const { name, phase, wanted, history } = other;
    if (name === proposal.name || phase === "destroying" || wanted.runtime.isJob || wantsReplicas(other)) continue;
    const path = wanted.writes?.find((one) => gained.includes(one));
    const isTwin = stripVersion(history.at(-1)?.image) === stripVersion(proposal.image);
    if (path !== undefined) rivals.push({ name, path, isIdle: true, isLocal: true, isTwin });
  }
  return rivals;
}

function findRunningRivals(view: ServiceView, proposal: Proposal): Rival[] {
  const { name, options, runtime, image, imageConfig } = proposal;
  const first = replicaUnit(name, 1);
  const known = listWritten(view.fleet.unit(first)?.options ?? [], first).map(({ path }) => path);
  const gained = listWritten(options, first).filter(({ path }) => !known.includes(path));
  if (gained.length === 0) return [];
  const own = nameInProject(runtime.project, name);
  return [...view.fleet.eachUnit()].flatMap((unit) => {
    const other = unit.name.replace(/(?:@.*)?\.service$/, "");
    if (other === name || unit.desired !== "launched" || unit.requirements.isRun) return [];
    const isReplica = unit.requirements.service !== undefined;
    // Volumes are not per project, so a change of `Project=` is a rename, too.
    const hasSameName = other.toLowerCase() === own || (isReplica && own !== name && other.endsWith(`-${own}`));
    const hasSameImage =
      isReplica && stripVersion(view.get("service", other)?.history.at(-1)?.image) === stripVersion(image);
    return listWritten(unit.options, unit.name).flatMap(({ path, target }) => {
      const shared = gained.find((volume) => overlap(volume.path, path));
      if (shared === undefined) return [];
      const isDataDirectory = target !== undefined && imageConfig?.volumes.some((one) => overlap(one, target)) === true;
      // The rival may be a plain unit, which has no revision.
      const command = formatCommand({ options: unit.options, container: readContainerFacts(unit.options) });
      const signs = [hasSameImage, isDataDirectory, command === formatCommand(proposal)];
      const isAlike = shared.target === target && signs.filter(Boolean).length >= 2;
      const isLocal = shared.path === path && unit.requirements.volumes?.includes(path) === true;
      return { name: other, path, isIdle: false, isLocal, isTwin: isLocal && (hasSameName || isAlike) };
    });
  });
}
