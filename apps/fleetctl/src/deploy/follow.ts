import type { ChangeEntity, ChangesEntity, ServiceEntity } from "@keelson/services/client";
import { ifUnanswered } from "../if-unanswered.ts";
import { CommandError, type Context } from "../io.ts";
import { describeSchedule } from "../job-text.ts";
import { warnOfLostMachines } from "../lost-machines.ts";
import { POLL_MAX_MS, patiently } from "../wait.ts";
import { BackupReporter } from "./backup.ts";
import { EXIT_DOWN, followDeployment } from "./deployments.ts";

export interface Following {
  readonly isBlocking: boolean;
}

/** A reason is printed once it has lasted this long, since every replica is briefly not ready. */
const REASON_MS = 3_000;

/** A first deploy can end within this time, so its progress is read more often. */
const EAGER_MS = 3_000;

const JOB_HINT =
  "; a task that is meant to exit needs Type=oneshot, or deploy: {mode: replicated-job} in a Compose file";

const short = (unit: string): string => unit.replace(/\.service$/, "");

/** Prints what a request has started, and then the progress until each deploy has ended. Returns the exit code. */
export async function follow(
  context: Context,
  { changes, warnings, displaced = [], deployments = [] }: ChangesEntity,
  { isBlocking }: Following,
): Promise<number> {
  const { io } = context;
  for (const warning of warnings) io.err(`WARNING: ${warning}`);
  for (const name of displaced)
    io.out(`${name}: is destroyed first, since another service takes its volumes, names or ports\n`);
  for (const change of changes)
    for (const line of [describeChange(change), ...(change.plan ?? []), ...change.notes])
      io.out(`${change.name}: ${line}\n`);
  await warnOfLostMachines(context);
  const started = isBlocking ? changes.filter(({ kind }) => kind !== "unchanged") : [];
  const ask = async (name: string) =>
    changes.length > 1 ? await context.services.services() : [(await context.services.service(name)) ?? []].flat();
  const startMs = io.nowMs();
  // All share one request.
  let asked: Promise<ServiceEntity[]> | undefined;
  const next = async (name: string) => {
    asked ??= io
      .sleep(io.nowMs() - startMs < EAGER_MS ? POLL_MAX_MS / 3 : POLL_MAX_MS)
      .then(() => patiently(io, Number.POSITIVE_INFINITY, () => ask(name)))
      .finally(() => (asked = undefined));
    return (await asked).find((service) => service.name === name);
  };
  const codes = await Promise.all(started.map((change) => followOne(context, change, next, warnings)));
  if (!isBlocking || codes.some((code) => code !== 0)) return Math.max(0, ...codes);
  return Math.max(0, ...(await Promise.all(deployments.map((one) => followDeployment(context, one)))));
}

function describeChange({ kind, revision, cause }: ChangeEntity): string {
  if (kind === "unchanged") return "unchanged";
  if (kind === "underway") return `revision ${revision} is already being deployed`;
  return kind === "revision" ? `revision ${revision}: ${cause}` : cause;
}

/** Returns the problems of proxies, which can keep traffic from ready replicas. Release 0.4.0 sends no codes, so all its new warnings count. */
function listProxyWarnings({ problems, warnings }: ServiceEntity, shown: readonly string[]): string[] {
  if (problems === undefined) return warnings.filter((warning) => !shown.includes(warning));
  return problems.flatMap(({ code, message }) => (code === "proxy" ? message : []));
}

export function describeFailure({ requested, goodRevision, failure }: ServiceEntity): string {
  const where =
    failure?.unit === undefined
      ? ""
      : `${short(failure.unit)}${failure.machine === undefined ? "" : ` on ${failure.machine}`} `;
  return `${requested === goodRevision ? "the change" : `revision ${requested}`} ${failure?.data === "starting" ? "is paused" : "failed"}: ${where}${failure?.reason}${failure?.code === "clean-exit" ? JOB_HINT : ""}`;
}

async function followOne(
  { io, services }: Context,
  { name, kind, generation, revision }: ChangeEntity,
  next: (name: string) => Promise<ServiceEntity | undefined>,
  shownWarnings: readonly string[],
): Promise<number> {
  const startMs = io.nowMs();
  const elapsed = () => `${Math.round((io.nowMs() - startMs) / 1_000)} s`;
  const printed = new Set<string>();
  let sinceMs = new Map<string, number>();
  let hasFailed = false;
  // After a change of settings, such as scaling, the service still reports the backup of an earlier deploy.
  const backup = kind === "settings" ? undefined : new BackupReporter(io);
  while (!io.signal.aborted) {
    const service = await next(name);
    if (
      service === undefined ||
      service.phase === "destroying" ||
      (service.generation > generation && service.requested !== revision)
    ) {
      io.err(`${name}: revision ${revision} was superseded by another command`);
      return 1;
    }
    if (service.stopped !== undefined && service.generation >= generation && service.isUnderway !== true) {
      io.out(`${name}: stays stopped until you run: fleetctl start ${name}\n`);
      return 0;
    }
    backup?.update(service);
    const lines = service.backup?.isPending ? [] : progressOf(service);
    sinceMs = new Map(lines.map(({ text }) => [text, sinceMs.get(text) ?? io.nowMs()]));
    for (const { text, afterMs } of lines) {
      if (printed.has(text) || io.nowMs() - (sinceMs.get(text) ?? 0) < afterMs) continue;
      printed.add(text);
      io.out(`${name}: ${text} (${elapsed()})\n`);
    }
    if (service.failure !== undefined && !hasFailed) {
      hasFailed = true;
      const hint = `its log is on that machine: journalctl -u ${service.failure.unit}`;
      const log = await services.failureLog(service).catch(ifUnanswered([hint]));
      io.err([`${name}: ${describeFailure(service)}`, ...log].join("\n  "));
      if (service.failure.data === "changed")
        io.err(
          `WARNING: revision ${revision} of ${name} has run on its volumes, and may have changed the data. A revert does not undo that`,
        );
    }
    const { phase, ready, wanted, endpoints, stopping, job } = service;
    const { isUnderway = phase === "deploying" || phase === "reverting" } = service;
    if (isUnderway || (stopping.length > 0 && job === undefined)) continue;
    for (const warning of listProxyWarnings(service, shownWarnings)) io.err(`WARNING: ${warning}`);
    if (phase !== "deployed") {
      io.err(`${name}: ${outcomeOf(service)}`);
      const { kept = [] } = service.failure ?? {};
      for (const note of service.amendments ?? []) io.err(`WARNING: ${note}`);
      if (service.amendments === undefined && kept.length > 0)
        io.err(`WARNING: ${name} keeps the new ${kept.join(" and ")}, because only a deploy lifts a restriction`);
      backup?.suggestRestore(service);
      return job !== undefined || isStillServing(service) ? 1 : EXIT_DOWN;
    }
    const run = job?.runs.findLast((one) => one.revision === revision);
    const isCompleted = service.replicas.length > 0 && service.replicas.every((one) => one.isCompleted);
    const result =
      job === undefined
        ? `${ready} of ${wanted} ${isCompleted ? "completed" : "ready"}`
        : (describeSchedule(job) ??
          `revision ${revision} ${run === undefined ? "has not run" : `has run on ${run.machine}`}`);
    io.out(`${name}: ${result} (${elapsed()})${endpoints.length === 0 ? "" : `: ${endpoints.join(", ")}`}\n`);
    return 0;
  }
  throw new CommandError(`interrupted; the deploy continues in the cluster (see: fleetctl status ${name})`, 130);
}

/** A line that is printed once it has been true for some time. */
interface Progress {
  readonly text: string;
  readonly afterMs: number;
}

function progressOf(service: ServiceEntity): Progress[] {
  const { phase, waitsFor } = service;
  const wait = waitsFor === undefined ? [] : [{ text: `waiting for ${waitsFor}`, afterMs: 0 }];
  // A service waits for a dependency before its rollout, and for crashes after it.
  if (phase === "deployed") return [...describeReplicas(service), ...wait];
  if (phase !== "deploying") return [];
  return waitsFor === undefined ? describeReplicas(service) : wait;
}

function describeReplicas({ replicas, revision, job }: ServiceEntity): Progress[] {
  const run = job?.runs.find(({ end }) => end === undefined);
  if (job !== undefined)
    return run === undefined
      ? []
      : [
          {
            text: `run ${run.number} ${run.machine === undefined ? `waits: ${replicas[0]?.reason ?? "it has no machine"}` : `is running on ${run.machine}`}`,
            afterMs: REASON_MS,
          },
        ];
  return replicas.flatMap(({ unit, index, condition, machine, reason, isSpare, isCompleted, revision: own }) => {
    // No deploy waits for a spare, and one that fails is reported as the failure of the deploy.
    if (isSpare === true) return [];
    const label = index === 0 ? "surge replica" : short(unit);
    const state = isCompleted ? "has completed" : "is ready";
    if (condition === "ready") return own === revision ? { text: `${label} ${state} on ${machine}`, afterMs: 0 } : [];
    if (index === 0 && condition === "unschedulable")
      return { text: "no surge replica, since it fits no machine", afterMs: 0 };
    return reason === undefined ? [] : { text: `${label} is not ready: ${reason}`, afterMs: REASON_MS };
  });
}

/** The units that a failed first deploy starts again are no replicas, so they are not counted as ready. */
function isStillServing({ phase, ready, goodRevision }: ServiceEntity): boolean {
  if (phase === "reverted") return ready > 0 || goodRevision === undefined;
  return phase === "paused" && ready > 0;
}

function outcomeOf({ name, phase, goodRevision, ready, wanted, job, failure }: ServiceEntity): string {
  if (phase === "paused" && failure?.data === "starting")
    return [
      "the replica was not stopped, since it may be migrating its data. The deploy continues when it becomes ready.",
      `To watch it: fleetctl journal -f ${name}`,
      "To wait for it again, deploy the same files. TimeoutStartSec= sets the time.",
      `To stop it, even if the data is half migrated: ${goodRevision === undefined ? "deploy a corrected file" : `fleetctl rollback ${name}`}`,
    ].join("\n  ");
  if (job !== undefined) return "the next deploy runs it again";
  if (phase === "reverted" && goodRevision === undefined) return "the earlier units are started again";
  if (phase === "reverted")
    return ready > 0 ? `revision ${goodRevision} serves` : `revision ${goodRevision} is back, but no replica runs`;
  if (phase === "paused")
    return `the deploy is paused with ${ready} of ${wanted} ready: deploy again, or fleetctl rollback ${name}`;
  return `${ready} of ${wanted} ready; ${goodRevision === undefined ? "there is no earlier revision" : `revision ${goodRevision} is not ready either`} (see: fleetctl status ${name})`;
}
