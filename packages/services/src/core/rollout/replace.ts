import type { MachineId } from "@keelson/types";
import { replicaUnit, SURGE } from "../names.ts";
import type { Action, Observation, Replica } from "./model.ts";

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
    ({ boundTo, condition }) => boundTo !== undefined && (machines.includes(boundTo) || condition === "unknown"),
  );
  const positions: Position[] = kept.map((replica) => ({ index: replica.index, boundTo: replica.boundTo, replica }));
  const used = new Set(replicas.map(({ index }) => index));
  let index = 0;
  for (const boundTo of machines.filter((id) => !kept.some((replica) => replica.boundTo === id))) {
    do index++;
    while (used.has(index));
    positions.push({ index, boundTo, replica: undefined });
  }
  return positions;
}

/** Reports whether a position need not be ready: a replica of a global service stops while its machine is drained. */
export const isSuspended = ({ boundTo, replica }: Position): boolean =>
  boundTo !== undefined && replica?.condition === "unschedulable";

/**
 * Returns the next changes of replicas. A tenth of them is replaced at a time, and the surge replica stands in for one. Until the wanted revision
 * `isProven`, only one replica gets it: the surge replica, if there can be one.
 */
export function replaceReplicas(seen: Observation, positions: readonly Position[], isProven: boolean): Action[] {
  const { record, replicas, machines } = seen;
  const { revision, hasVolumes } = record.wanted;
  const maySurge = seen.maySurge && record.wanted.noSurge === undefined;
  const surge = replicas.find(({ index }) => index === SURGE);
  const isDue = (replica: Replica | undefined) =>
    replica !== undefined && (replica.revision !== revision || replica.mustMove);
  const put = ({ index, boundTo, replica }: Position): Action => {
    const unit = replicaUnit(record.name, index);
    if (replica?.revision === revision) return { do: "evict", unit };
    // A new volume may already be on another machine.
    const isRescheduled =
      replica !== undefined &&
      boundTo === undefined &&
      (replica.mustMove || replica.lack !== undefined || (hasVolumes && !replica.hasVolumes));
    return { do: "put", unit, revision, boundTo, isRescheduled };
  };

  const size = positions.filter((position) => !isSuspended(position)).length;
  const canSurge = maySurge && (surge?.condition !== "unschedulable" || isDue(surge));
  const minimum = size - Math.ceil(size / 10) + (canSurge ? 1 : 0);
  let ready = replicas.filter(({ condition }) => condition === "ready").length;
  /** Reports whether a replica may go while `floor` others stay ready, and counts it as gone. */
  const take = ({ condition }: Replica, floor: number): boolean => {
    const left = condition === "ready" ? ready - 1 : ready;
    if ((condition === "ready" || condition === "unknown") && left < floor) return false;
    ready = left;
    return true;
  };

  const actions: Action[] = [];
  const due = positions.filter(({ replica }) => isDue(replica));
  const isServing = ({ replica }: Position) => replica?.condition === "ready" || replica?.condition === "unknown";
  const needsSurge = maySurge && due.some(isServing);
  const isSurgePut = needsSurge && (surge === undefined || (isDue(surge) && take(surge, size)));
  if (isSurgePut) actions.push(put({ index: SURGE, replica: surge }));

  const isTested =
    isSurgePut ||
    replicas.some(
      (one) =>
        one.revision === revision &&
        (one.condition !== "unschedulable" || (one !== surge && one.boundTo === undefined)),
    );
  const isFirst = replicas.every((one) => one.revision === revision);
  let untested = isTested ? 0 : 1;
  const missing = positions.filter(({ replica }) => replica === undefined);
  for (const position of [...missing, ...due.filter((one) => !isServing(one)), ...due.filter(isServing)]) {
    const { replica } = position;
    const isNew = replica?.revision !== revision;
    if (isNew && !isProven && !isFirst && untested === 0) continue;
    // The only machine must be able to reboot.
    const floor = replica?.mustMove === true && machines.length <= 1 ? 0 : minimum;
    if (replica !== undefined && !take(replica, floor)) continue;
    actions.push(put(position));
    if (isNew) untested = 0;
  }

  const kept = new Set(positions.map(({ replica }) => replica));
  for (const replica of replicas.toReversed()) {
    if (kept.has(replica)) continue;
    // Once it runs, the surge replica stays until all others are ready.
    const isNeeded = replica === surge ? needsSurge || (!isProven && !isDue(surge) && size > 0) : !isProven && size > 0;
    if (!isNeeded && take(replica, size)) actions.push({ do: "remove", unit: replica.unit });
  }
  return actions;
}
