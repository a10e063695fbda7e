// Returns all services of a project to an earlier release. A release is what one command has deployed.
import { ServiceError } from "../errors.ts";
import type { ServiceRecord } from "../schemas.ts";

export interface ProjectRollback {
  readonly release: number;
  /** The revision for each service that has to change. */
  readonly revisions: ReadonlyMap<string, number>;
  readonly warnings: readonly string[];
}

const findWanted = ({ history, wanted }: ServiceRecord) => history.find(({ revision }) => revision === wanted.revision);

/** Chooses the revisions that ran after a release; by default after the last one that succeeded before the current one. @throws ServiceError */
export function planProjectRollback(project: string, all: readonly ServiceRecord[], given?: number): ProjectRollback {
  const members = all.filter(
    ({ wanted, phase, isOneOff }) => wanted.runtime.project === project && phase !== "destroying" && !isOneOff,
  );
  if (members.length === 0) throw new ServiceError(`there is no project ${project} (see: fleetctl list-services)`);
  const entries = members.flatMap(({ history }) => history);
  const current = Math.max(...members.map((record) => findWanted(record)?.release ?? 0));
  const hasSucceeded = (number: number) =>
    entries.every(({ release = 0, outcome }) => release !== number || number === 0 || outcome === "deployed");
  const earlier = entries.map(({ release = 0 }) => release).filter((one) => one < current && hasSucceeded(one));
  const release = given ?? Math.max(...earlier);
  if (!entries.some((entry) => (entry.release ?? 0) === release))
    throw new ServiceError(
      `${project} has no ${given === undefined ? "earlier release that was deployed" : `release ${given}`} (see: fleetctl history ${project})`,
    );
  const [revisions, warnings] = [new Map<string, number>(), [] as string[]];
  for (const record of members) {
    const { name, history, wanted } = record;
    const then = history.findLast((entry) => (entry.release ?? 0) <= release && entry.outcome === "deployed");
    if (then === undefined && history[0]?.revision !== 1)
      throw new ServiceError(`${name} no longer has its revision of release ${release}, so nothing was changed`);
    if (then === undefined) warnings.push(`${name} stays as it is, because it was added after release ${release}`);
    else if (then.hash === findWanted(record)?.hash) continue;
    else if (wanted.runtime.isJob && wanted.settings.schedule === undefined)
      warnings.push(`${name} stays as it is, because its earlier revision would run again`);
    else revisions.set(name, then.revision);
  }
  return { release, revisions, warnings };
}
