import { formatAgo, spacedTable } from "@keelson/cli";
import { ApiError, formatCondition, plainText } from "@keelson/fleet/client";
import type { ServiceEntity } from "@keelson/services/client";
import { formatAccess } from "../access-text.ts";
import { describeFailure, type Following, follow } from "../deploy/follow.ts";
import { sortForDestroy } from "../destroy-order.ts";
import { CommandError, type Context, type Io } from "../io.ts";
import { describeSchedule, hasLastRunFailed, runsTable } from "../job-text.ts";
import { warnOfLostMachines } from "../lost-machines.ts";
import { Resolver, resolveName } from "../resolve.ts";
import { describePhase } from "../service-text.ts";
import type { Group } from "../sort-names.ts";
import { formatFacts, listVolumeFacts } from "../volume-text.ts";
import { POLL_MAX_MS, patiently } from "../wait.ts";
import { findHiddenProblems } from "./conditions.ts";
import { describeCertificate } from "./ingress.ts";
import { EXIT_NOT_ACTIVE } from "./inspect.ts";
import { type RollbackFlags, rollBackProject, showReleases } from "./projects.ts";

/** Runs `fleetctl history`. */
export async function history(context: Context, name: string, isJson: boolean): Promise<number> {
  const target = await resolveName(context, name, { kinds: ["project", "service"] });
  if (target.kind === "project") return await showReleases(context, target, isJson);
  const { history: entries, goodRevision, requested, phase, job } = target.service;
  const rows = entries.map(({ revision, createdMs, cause, outcome }) => {
    const state = revision === goodRevision ? "current" : (outcome ?? (revision === requested ? phase : "superseded"));
    return [String(revision), formatAgo(Date.now() - createdMs), state, cause];
  });
  context.io.out(
    isJson
      ? `${JSON.stringify(
          entries.map((entry) => ({ ...entry, runs: job?.runs.filter((run) => run.revision === entry.revision) })),
          null,
          2,
        )}\n`
      : spacedTable([["REVISION", "CREATED", "STATE", "CHANGE"], ...rows]) +
          (job === undefined ? "" : `\n${runsTable(job)}`),
  );
  return 0;
}

/** Runs `fleetctl rollback`. During a deploy the default is the good revision. */
export async function rollback(
  context: Context,
  [arg = "", given, ...more]: readonly string[],
  following: RollbackFlags,
): Promise<number> {
  if (more.length > 0 || (given !== undefined && !/^[1-9]\d{0,8}$/.test(given)))
    throw new CommandError(
      "Name one service or project and, optionally, a number from its history. For example: fleetctl rollback web 5",
    );
  const target = await resolveName(context, arg, { kinds: ["project", "service"], isChanging: true });
  if (target.kind === "project")
    return await rollBackProject(context, target, given === undefined ? undefined : Number(given), following);
  const { name, history: entries, revision: current } = target.service;
  const request = (revision: number | undefined) =>
    context.services.rollback(name, revision, following.forgetData, following.skipsBackup, following.isForced);
  const started = await request(given === undefined ? undefined : Number(given)).catch((error: unknown) => {
    if (given !== undefined || !(error instanceof ApiError) || error.status !== 400) throw error;
    // A fleetd of release 0.5.0 leaves the choice to the client.
    const previous = entries.findLast((entry) => entry.outcome === "deployed" && entry.revision < current);
    if (previous !== undefined) return request(previous.revision);
    throw new CommandError(`${name} has no earlier revision that was deployed (see: fleetctl history ${name})`);
  });
  return await follow(context, started, following);
}

/** Runs `fleetctl scale`. */
export async function scale(context: Context, args: readonly string[], following: Following): Promise<number> {
  const resolver = new Resolver(context, { kinds: ["service"], isChanging: true });
  const wanted = new Map<string, number>();
  for (const arg of args) {
    const [, name, count] = /^(.+)=(\d+)$/.exec(arg) ?? [];
    if (name === undefined || Number(count) > 255)
      throw new CommandError(`${arg} is not SERVICE=REPLICAS with 0 to 255 replicas, such as web=3`);
    wanted.set((await resolver.resolve(name)).name, Number(count));
  }
  const answers = [];
  for (const [name, count] of wanted) answers.push(await context.services.scale(name, count));
  const changes = answers.flatMap((answer) => answer.changes);
  const warnings = new Set(answers.flatMap((answer) => answer.warnings));
  return await follow(context, { changes, warnings: [...warnings] }, following);
}

/** Returns the service that `fleetctl destroy` removes for a name. A whole project has to be named by its file. @throws CommandError */
export function requireService(group: Group): ServiceEntity {
  if (group.kind === "service") return group.service;
  const names = group.services.map(({ name }) => name).join(" ");
  throw new CommandError(`${group.name} is a project: name its Compose file, or run fleetctl destroy ${names}`);
}

/** Runs `fleetctl destroy` for services. It sends all requests before it waits, so the cluster can finish alone. */
export async function destroyAll(
  context: Context,
  chosen: readonly ServiceEntity[],
  { isBlocking }: Following,
): Promise<void> {
  const { services, io } = context;
  const sorted = sortForDestroy(chosen);
  for (const { name } of sorted) await services.destroy(name);
  if (sorted.length > 0) await warnOfLostMachines(context);
  for (const service of sorted) {
    const read = () => patiently(io, Number.POSITIVE_INFINITY, () => services.service(service.name));
    while (isBlocking && (await read())?.phase === "destroying") {
      io.signal.throwIfAborted();
      await io.sleep(POLL_MAX_MS);
    }
    reportDestroyed(io, service);
  }
}

export function reportDestroyed(io: Io, { name, volumes = [] }: ServiceEntity): void {
  io.out(`Destroyed ${name}\n`);
  for (const place of new Set(volumes.map(({ path, machine }) => `${path} on ${machine}`)))
    io.err(`${name}: its data stays in ${place}`);
}

/** Runs `fleetctl status` for a service. */
export async function serviceStatus(
  context: Context,
  service: ServiceEntity,
  { output }: { readonly output: string },
): Promise<number> {
  const { io } = context;
  const problems = await findHiddenProblems(context, service);
  const { name, ready, wanted, revision, image, endpoints, waitsFor, replicas, job, stopped } = service;
  // Replicas that share a volume each list it.
  const volumes = new Map(
    service.volumes?.map(({ path, machine, details }) => [`${path}@${machine}`, details] as const),
  );
  const facts = [
    [
      "State",
      `${describePhase(service)}, revision ${revision}${waitsFor === undefined ? "" : `, waiting for ${waitsFor}`}`,
    ],
    job === undefined
      ? ["Ready", stopped ? `0; fleetctl start ${name} brings back ${stopped.replicas}` : `${ready} of ${wanted}`]
      : ["Schedule", describeSchedule(job)],
    ["Image", image],
    ["Endpoints", endpoints.join(", ")],
    [
      "Ingress",
      service.isInMaintenance === true
        ? `shows the maintenance page (to end: fleetctl maintenance off ${name})`
        : undefined,
    ],
    ["Volumes", [...new Set(service.volumes?.map((one) => `${one.name} on ${one.machine}`))].join(", ")],
    ...[...volumes.values()].flatMap((details) => (details === undefined ? [] : listVolumeFacts(details))),
    ["Failure", service.failure && describeFailure(service)],
    ...service.certificates.map((certificate) => ["TLS", describeCertificate(certificate)]),
    ...problems.map((problem) => ["Problem", plainText(formatCondition(problem))]),
    ...(service.amendments ?? []).map((note) => ["Note", note]),
    ...service.warnings.map((warning) => ["Warning", warning]),
  ];
  const rows = replicas.map((one) => [
    one.unit,
    one.machine ?? "-",
    String(one.revision),
    one.condition === "ready" ? (one.isCompleted ? "completed" : "ready") : (one.reason ?? "not ready"),
  ]);
  const table =
    job === undefined
      ? spacedTable([["REPLICA", "MACHINE", "REVISION", "STATE"], ...rows]) + formatAccess(service.access)
      : runsTable(job);
  io.out(output === "json" ? `${JSON.stringify(service, null, 2)}\n` : `● ${name}\n${formatFacts(facts)}\n${table}`);
  return ready < wanted || hasLastRunFailed(job) || problems.some(({ kind }) => kind === "service")
    ? EXIT_NOT_ACTIVE
    : 0;
}
