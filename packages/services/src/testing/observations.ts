// Builds the input of the controller for table tests.

import type { ServiceRecord } from "@keelson/service-records/schemas";
import type { Action, Observation, Replica } from "../replicas/core/rollout/model.ts";
import { proposalOf, type SimService } from "./sim-services.ts";
import { TestCluster } from "./test-cluster.ts";

/** Returns the record of `web` at the start of a deploy from revision 1 to revision 2. */
export function makeRecord(service: Partial<SimService> = {}, changes: Partial<ServiceRecord> = {}): ServiceRecord {
  const cluster = new TestCluster().run(proposalOf({ ...service, version: 1 }));
  cluster.deploy(proposalOf({ ...service, version: 2 }));
  return { ...cluster.read(), ...changes };
}

const TRAITS: Readonly<Record<string, Partial<Replica>>> = {
  old: { revision: 1 },
  new: { revision: 2 },
  down: { condition: "down" },
  unknown: { condition: "unknown" },
  unschedulable: { condition: "unschedulable", reason: "no room" },
  exited: { condition: "down", failure: "exited with status 1" },
  completed: { endStatus: 0 },
  final: { endStatus: 1 },
  drained: { mustMove: true },
  written: { mayHaveWritten: true },
  pinned: { hasVolumes: true },
  cramped: { lack: "it lacks memory" },
  m1: { boundTo: "m1" },
  m2: { boundTo: "m2" },
};

/** `replicas` has a word for each number from 0, the surge replica: `-` if it does not exist, or traits such as `new,down`. Default: ready. */
export function makeObservation(
  record: ServiceRecord,
  replicas: string,
  changes: Partial<Observation> = {},
): Observation {
  const makeReplica = (word: string, index: number): Replica => {
    const ready: Replica = {
      unit: `web@${index}.service`,
      index,
      revision: 0,
      machineId: "m1",
      boundTo: undefined,
      condition: "ready",
      reason: undefined,
      failure: undefined,
      mustMove: false,
      hasVolumes: false,
      mayHaveWritten: false,
      lack: undefined,
      changedAt: 1,
    };
    for (const trait of word.split(",")) Object.assign(ready, TRAITS[trait]);
    return ready;
  };
  return {
    record,
    replicas: replicas.split(" ").flatMap((word, index) => (word === "-" ? [] : makeReplica(word, index))),
    stopping: [],
    predecessors: [],
    machines: ["m1", "m2"],
    maySurge: true,
    isProjectStarting: false,
    dependency: undefined,
    ...changes,
  };
}

/** Returns a summary such as `put 1, remove 0`. */
export const formatActions = (actions: readonly Action[]): string =>
  actions.map((action) => `${action.do} ${action.unit.replace(/^web@(\d+)\.service$/, "$1")}`).join(", ");
