import type { ServiceRecord } from "@keelson/service-records/schemas";
import { replicaUnit, SURGE } from "@keelson/service-records/schemas";
import type { MachineId } from "@keelson/types";
import { mayRepair } from "../repair/policy.ts";
import { calculateMinAvailable, mayServe, mayStop } from "./budget.ts";
import { type Action, isProven, type Observation, type Replica } from "./model.ts";
import { isSpare } from "./spares.ts";

/** The number of machines without a replica whose numbers a global service remembers. */
const ABSENT_MAX = 100;

/** A replica that should exist. */
export interface Position {
  readonly index: number;
  readonly boundTo?: MachineId;
  readonly replica: Replica | undefined;
}

/** Returns the replicas that a service should have, without the surge replica. */
export function positionsOf({ record, replicas, machines }: Observation): Position[] {
  if (!record.wanted.runtime.isGlobal) {
    const byIndex = new Map(replicas.map((replica) => [replica.index, replica]));
    return Array.from({ length: record.wanted.settings.replicas }, (_, i) => ({
      index: i + 1,
      replica: byIndex.get(i + 1),
    }));
  }
  // The engine decides when an absent machine counts as lost.
  const kept = replicas.filter(
    ({ boundTo, condition, hasStandIn }) =>
      boundTo !== undefined && (machines.includes(boundTo) || condition === "unknown" || hasStandIn),
  );
  const positions: Position[] = kept.map((replica) => ({ index: replica.index, boundTo: replica.boundTo, replica }));
  const used = new Set(replicas.map(({ index }) => index));
  const vacant = machines.filter((id) => !kept.some((replica) => replica.boundTo === id));
  // After a stop, a replica must get the number under which its machine has its volumes.
  const known = Object.entries(record.indexes ?? {});
  const returning = new Map(known.filter(([id, own]) => vacant.includes(id) && !used.has(own)));
  for (const [, own] of known) used.add(own);
  let index = 1;
  for (const boundTo of vacant) {
    while (used.has(index)) index++;
    positions.push({ index: returning.get(boundTo) ?? index++, boundTo, replica: undefined });
  }
  return positions;
}

/** Returns the record of a global service with the numbers of its new replicas, or undefined if it has them all. */
export function noteIndexes({ record, replicas }: Observation): ServiceRecord | undefined {
  const { wanted, indexes = {} } = record;
  if (!wanted.runtime.isGlobal || !wanted.hasVolumes) return undefined;
  const present = new Map<string, number>();
  for (const { boundTo, index } of replicas) if (boundTo !== undefined) present.set(boundTo, index);
  if ([...present].every(([id, index]) => indexes[id] === index)) return undefined;
  const absent = Object.entries(indexes).filter(([id]) => !present.has(id));
  return { ...record, indexes: Object.fromEntries([...absent.slice(-ABSENT_MAX), ...present]) };
}

/** Reports whether a position need not be ready: a replica of a global service stops while its machine is drained. */
export const isSuspended = ({ boundTo, replica }: Position): boolean =>
  boundTo !== undefined && replica?.condition === "unschedulable";

/** What the three decisions of a step share. */
interface Round extends Observation {
  readonly positions: readonly Position[];
  /** The positions whose replicas must be replaced or moved. */
  readonly due: readonly Position[];
  /** Number of replicas that should be ready. */
  readonly size: number;
  readonly minAvailable: number;
  readonly surge: Replica | undefined;
  readonly needsSurge: boolean;
}

/** Returns the next changes of replicas: it starts the surge replica, replaces as many as the budget allows, and removes the surplus. */
export function replaceReplicas(seen: Observation, positions: readonly Position[]): Action[] {
  const round = prepareRound(seen, positions);
  const surged = chooseSurge(round);
  const replaced = [...surged, ...chooseSpares(round), ...chooseReplacements(round, surged)];
  return [
    ...replaced.map((position) => planReplacement(seen.record, position)),
    ...chooseRemovals(round, replaced).map(({ unit }): Action => ({ do: "remove", unit })),
  ];
}

const isDue = ({ wanted }: ServiceRecord, replica: Replica | undefined): boolean =>
  replica !== undefined && (replica.revision !== wanted.revision || replica.mustMove);

/** Returns the replicas that keep running when some positions are replaced. */
function listRunning({ replicas }: Round, replaced: readonly Position[]): Replica[] {
  const stopped = new Set(replaced.map(({ replica }) => replica));
  return replicas.filter((replica) => !stopped.has(replica));
}

function prepareRound(seen: Observation, positions: readonly Position[]): Round {
  const { record, replicas } = seen;
  const due = positions.filter(({ replica }) => isDue(record, replica));
  const size = positions.filter((position) => !isSuspended(position)).length;
  const surge = replicas.find(({ index }) => index === SURGE);
  const maySurge = seen.maySurge && record.wanted.noSurge === undefined;
  // If the surge replica fits no machine, the rollout continues without it.
  const hasSurge = maySurge && (surge?.condition !== "unschedulable" || isDue(record, surge));
  const minAvailable = calculateMinAvailable(size, hasSurge, record.wanted.settings.parallelism);
  // The surge replica is also the fresh copy beside a replica that does not respond.
  const hasSuspect = mayRepair(record) && positions.some(({ replica }) => replica?.report?.needsCopy === true);
  const needsSurge = maySurge && (hasSuspect || due.some(({ replica }) => mayServe(replica)));
  return { ...seen, positions, due, size, minAvailable, surge, needsSurge };
}

/** Creates the surge replica, or replaces an outdated one if the service is complete without it. */
function chooseSurge({ record, replicas, size, surge, needsSurge }: Round): Position[] {
  const isFree = surge === undefined || (isDue(record, surge) && mayStop(surge, replicas, size));
  return needsSurge && isFree ? [{ index: SURGE, replica: surge }] : [];
}

/** Starts the spares once the canary is ready, so that a revision which cannot start is tried only once. */
function chooseSpares({ record, replicas, size, surge, needsSurge, isDoubtful, spares = 0 }: Round): Position[] {
  if (!needsSurge || isDoubtful || surge?.condition !== "ready" || isDue(record, surge)) return [];
  return Array.from({ length: spares }, (_, i) => ({ index: size + 1 + i, replica: undefined })).filter(
    ({ index }) => !replicas.some((replica) => replica.index === index),
  );
}

/** Chooses the missing replicas first, then those that are down, and then those that serve. */
function chooseReplacements(round: Round, surged: readonly Position[]): Position[] {
  const { record, positions, due, machines, minAvailable } = round;
  const isNew = ({ replica }: Position) => replica?.revision !== record.wanted.revision;
  const newMax = limitNewReplicas(round, surged);
  const chosen: Position[] = [];
  for (const position of [
    ...positions.filter(({ replica }) => replica === undefined),
    ...due.filter(({ replica }) => !mayServe(replica)),
    ...due.filter(({ replica }) => mayServe(replica)),
  ]) {
    if (isNew(position) && chosen.filter(isNew).length >= newMax) continue;
    const { replica } = position;
    // The only machine must be able to reboot.
    const usual = replica?.mustMove === true && machines.length <= 1 ? 0 : minAvailable;
    const floor = round.areMachinesUnsettled && round.needsSurge ? Math.max(1, usual) : usual;
    if (replica === undefined || mayStop(replica, listRunning(round, [...surged, ...chosen]), floor))
      chosen.push(position);
  }
  return chosen;
}

/** Returns how many more replicas may get the wanted revision. Until it is proven only one does, the canary, unless there is no old replica to protect. */
function limitNewReplicas({ record, replicas, surge }: Round, surged: readonly Position[]): number {
  const updated = replicas.filter(({ revision }) => revision === record.wanted.revision);
  if (isProven(record) || updated.length === replicas.length) return Number.POSITIVE_INFINITY;
  // Nobody waits for a surge replica without a machine, or for a global service's replica on a drained one.
  const isCanary = (one: Replica) => one.condition !== "unschedulable" || (one !== surge && one.boundTo === undefined);
  return surged.length > 0 || updated.some((one) => isCanary(one) && !isSpare(record, one)) ? 0 : 1;
}

/** Chooses the replicas without a position, highest number first, as long as the service is complete without them. */
function chooseRemovals(round: Round, replaced: readonly Position[]): Replica[] {
  const { record, replicas, positions, size, surge, needsSurge } = round;
  const kept = new Set(positions.map(({ replica }) => replica));
  // A revert would need the surplus replicas again, and the surge replica is the canary.
  const isOnTrial = !isProven(record) && size > 0;
  const isNeeded = (one: Replica) => {
    if (one === surge) return needsSurge || (isOnTrial && !isDue(record, one));
    return isSpare(record, one) ? needsSurge && !isDue(record, one) : isOnTrial;
  };
  const chosen = new Set<Replica>();
  for (const replica of replicas.filter((one) => !kept.has(one) && !isNeeded(one)).toReversed()) {
    const running = listRunning(round, replaced).filter((one) => !chosen.has(one));
    if (mayStop(replica, running, size)) chosen.add(replica);
  }
  return [...chosen];
}

function planReplacement({ name, wanted }: ServiceRecord, { index, boundTo, replica }: Position): Action {
  const { revision, hasVolumes } = wanted;
  const unit = replicaUnit(name, index);
  if (replica?.revision === revision) return { do: "evict", unit };
  // A new volume may already be on another machine.
  const isRescheduled =
    replica !== undefined &&
    boundTo === undefined &&
    replica.hasUnpinnedData !== true &&
    (replica.mustMove || replica.lack !== undefined || (hasVolumes && !replica.hasVolumes));
  return { do: "put", unit, revision, boundTo, isRescheduled };
}
