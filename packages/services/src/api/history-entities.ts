// The schemas of the history and of `fleetctl stats`. The files of the history contain steps as the API sends them, so a new field must be optional.
import { list, number, text, texts } from "@keelson/service-records/schemas";
import * as z from "zod";

/** What one machine has seen of one service. A figure that it has not measured is missing. */
const Row = z.object({
  /** Stored with each row, because the name of a service can pass to another project. */
  project: text,
  service: text,
  /** What has entered the proxy of this machine, wherever the replicas are. */
  requests: number.optional(),
  errors: number.optional(),
  /** The number of requests that have a latency, and the sum of their latencies. */
  timed: number.optional(),
  latencySumMs: number.optional(),
  /** The CPU time of all replicas on this machine. */
  cpuMs: number.optional(),
  /** The most memory that one replica has used, and the limit of a replica. */
  memoryBytes: number.optional(),
  limitBytes: number.optional(),
  /** How often replicas have restarted, and the last of these restarts. */
  restarts: z.object({ count: number, atMs: number, unit: text, reason: text.optional() }).optional(),
  /** The last revision that has arrived on this machine, with the time of its deploy. */
  deploy: z.object({ revision: number, atMs: number }).optional(),
});
export type Row = z.infer<typeof Row>;

/** What one machine has seen in a period that begins at `atMs`, by its own clock. */
export const HistoryStep = z.object({
  atMs: number,
  /** The time for which fleetd has measured. Rates refer to it, so that a pause of fleetd does not lower them. */
  coveredMs: number,
  /** When fleetd has first started after a boot. */
  bootedMs: number.optional(),
  rows: list(Row),
});
export type HistoryStep = z.infer<typeof HistoryStep>;

/** For the credential of a project, fleetd sets `project` itself. */
export const StatsQuery = z.object({ machineID: text.optional(), project: text.optional() });
export const HistoryQuery = StatsQuery.extend({ fromMs: z.coerce.number<number>().default(0) });

export const HistoryEntity = z.object({
  /** The steps of five minutes, the oldest first. The last one may still grow. */
  steps: list(HistoryStep),
  /** The single measurements of the last minutes. */
  recent: list(HistoryStep),
  /** The value of `fromMs` for the next call. */
  nextMs: number,
  /** Whether further steps were left out, to keep the response small. */
  hasMore: z.boolean(),
  /** The names of the machines that cannot be asked, because they are offline. */
  offlineMachines: texts,
});
export type HistoryEntity = z.infer<typeof HistoryEntity>;

/** The counters of a running replica. One that its machine cannot measure is missing. */
export const ReplicaStats = z.object({
  unit: text,
  /** Changes when the counters start from zero. */
  groupId: number.optional(),
  cpuMs: number.optional(),
  memoryBytes: number.optional(),
  /** Missing if it has no limit. */
  limitBytes: number.optional(),
  pids: number.optional(),
  receivedBytes: number.optional(),
  sentBytes: number.optional(),
  readBytes: number.optional(),
  writtenBytes: number.optional(),
});
export type ReplicaStats = z.infer<typeof ReplicaStats>;

export const StatsEntity = z.object({
  /** By a clock of this fleetd that never jumps. */
  monotonicMs: number,
  machineMemoryBytes: number.optional(),
  replicas: list(ReplicaStats),
});
export type StatsEntity = z.infer<typeof StatsEntity>;
