// Machines share the responses of their replicas through the state of their proxy, but only while a replica of the service is alarming.
// A healthy service, and so a good deploy, writes nothing to etcd.

import type { ServiceView } from "@keelson/service-records/core";
import type { Collections, ResponseReport } from "@keelson/service-records/schemas";
import { parseReplicaUnit } from "@keelson/service-records/schemas";
import { type MachineId, memoize } from "@keelson/types";
import type { Replica } from "../rollout/model.ts";
import { calculateRate } from "./compare.ts";

/** The interval between two publications is a tenth of the age of the alarm, within these limits. */
const [INTERVAL_MIN_MS, INTERVAL_MAX_MS] = [900, 60_000];
/** A change of an error rate by this much is published at once. */
const JUMP = 0.15;

export type PublishedReport = ResponseReport & { readonly machineId: MachineId };

const groupByService = <T extends ResponseReport>(reports: readonly T[]) =>
  Map.groupBy(reports, ({ unit }) => parseReplicaUnit(unit)?.service ?? "");

/** Returns what the machines have published, by service. */
export const readReports = (view: ServiceView): ReadonlyMap<string, PublishedReport[]> =>
  groupReports(view.all("proxy"));

const groupReports = memoize((states: ReadonlyMap<MachineId, Collections["proxy"]>) =>
  groupByService(
    [...states].flatMap(([machineId, { responses = [] }]) => responses.map((one) => ({ ...one, machineId }))),
  ),
);

type Identity = Pick<Replica, "unit" | "machineId" | "revision">;

/** Reports whether two records are about the same replica. A worker can write about any unit, so the machine must match too. */
export const isSameReplica = (a: Identity, b: Identity): boolean =>
  a.unit === b.unit && a.machineId === b.machineId && a.revision === b.revision;

interface Publication {
  /** The alarming replicas of the service. */
  readonly cause: string;
  readonly sinceMs: number;
  readonly atMs: number;
  readonly reports: readonly ResponseReport[];
}

function isOutdated(
  { sinceMs, atMs, reports }: Publication,
  current: readonly ResponseReport[],
  nowMs: number,
): boolean {
  const hasJumped = (report: ResponseReport, i: number) =>
    Math.abs(calculateRate(report) - calculateRate(reports[i] ?? report)) >= JUMP;
  const intervalMs = Math.min(INTERVAL_MAX_MS, Math.max(INTERVAL_MIN_MS, (atMs - sinceMs) / 10));
  return nowMs - atMs >= intervalMs || current.length !== reports.length || current.some(hasJumped);
}

/** Chooses the reports that a machine publishes. */
export class ReportThrottle {
  readonly #machineId: MachineId;
  #published = new Map<string, Publication>();

  constructor(machineId: MachineId) {
    this.#machineId = machineId;
  }

  /** Returns equal reports for as long as they need no update. `known` is the result of {@link readReports}. */
  select(
    own: readonly ResponseReport[],
    known: ReadonlyMap<string, readonly PublishedReport[]>,
    nowMs: number,
  ): ResponseReport[] {
    const before = this.#published;
    this.#published = new Map();
    for (const [service, reports] of groupByService(own)) {
      const others = known.get(service)?.filter(({ machineId }) => machineId !== this.#machineId) ?? [];
      const cause = [...reports, ...others]
        .flatMap((one) => (one.isAlarming ? `${one.unit} ${one.revision}` : []))
        .join();
      if (cause === "") continue;
      const last = before.get(service)?.cause === cause ? before.get(service) : undefined;
      const isKept = last !== undefined && !isOutdated(last, reports, nowMs);
      this.#published.set(service, isKept ? last : { cause, sinceMs: last?.sinceMs ?? nowMs, atMs: nowMs, reports });
    }
    return [...this.#published.values()].flatMap(({ reports }) => reports);
  }
}
