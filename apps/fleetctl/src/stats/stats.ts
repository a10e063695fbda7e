import { ApiError } from "@keelson/fleet/client";
import { parseReplicaUnit, type ServiceEntity, type StatsEntity } from "@keelson/services/client";
import { forEachParallel } from "@keelson/types";
import { isUnsupported } from "../if-unanswered.ts";
import { CommandError, type Context } from "../io.ts";
import { findLocalProject } from "../local-project.ts";
import { listServicesOf, Resolver, resolveNames, type Target } from "../resolve.ts";
import { patiently } from "../wait.ts";
import { parseFormat, type Usage } from "./format.ts";

/** The time over which CPU is measured. */
const INTERVAL_MS = 1_000;
const REQUESTS_MAX = 16;
const CLEAR_SCREEN = "\x1b[H\x1b[2J";
const byName = new Intl.Collator("en", { numeric: true });

export interface StatsFlags {
  readonly showsAll: boolean;
  readonly isStreaming: boolean;
  readonly format: string | undefined;
  readonly isJson: boolean;
}

/** One look at the wanted replicas. */
interface Sample {
  readonly replicas: readonly {
    readonly unit: string;
    readonly service: ServiceEntity;
    readonly machineId: string;
    readonly machine: string;
    /** As far as the cluster knows. */
    readonly isRunning: boolean;
  }[];
  /** By the ID of the machine. One that has not answered is missing. */
  readonly answers: ReadonlyMap<string, StatsEntity>;
  readonly warnings: readonly string[];
}

/** Runs `fleetctl stats`. */
export async function showStats(context: Context, args: readonly string[], flags: StatsFlags): Promise<number> {
  const { io } = context;
  if (flags.isJson && flags.format !== undefined) throw new CommandError("use either --format or -o json");
  const print = flags.isJson
    ? (all: readonly Usage[]) => `${JSON.stringify(all, null, 2)}\n`
    : parseFormat(flags.format);
  const isStreaming = flags.isStreaming && !flags.isJson;
  const isScreen = isStreaming && io.streams?.stdout.isTTY === true;
  const targets = await chooseTargets(context, args);
  let before = await takeSample(context, targets);
  let warned: readonly string[] = [];
  do {
    await io.sleep(INTERVAL_MS);
    if (io.signal.aborted) break;
    const next = () => takeSample(context, targets);
    const now = await (isStreaming ? patiently(io, Number.POSITIVE_INFINITY, next) : next());
    io.out((isScreen ? CLEAR_SCREEN : "") + print(compare(before, now, flags.showsAll)));
    for (const warning of now.warnings) if (isScreen || !warned.includes(warning)) io.err(`WARNING: ${warning}`);
    [before, warned] = [now, now.warnings];
  } while (isStreaming);
  return 0;
}

async function chooseTargets(context: Context, args: readonly string[]): Promise<readonly Target[]> {
  if (args.length > 0 || (await findLocalProject(context)) !== undefined)
    return await resolveNames(context, args, { kinds: ["project", "service", "replica"] });
  return (await new Resolver(context).services()).map((service) => ({ kind: "service", name: service.name, service }));
}

/** Finds out where the replicas are now, since a deploy may replace them while the command runs, and asks those machines. */
async function takeSample({ client, services }: Context, targets: readonly Target[]): Promise<Sample> {
  const [states, machines] = await Promise.all([client.states(), client.machines()]);
  const names = new Map(machines.map(({ id, name }) => [id, name || id]));
  const wanted = new Map(
    targets.flatMap((target) =>
      listServicesOf(target).map((one) => [target.kind === "replica" ? target.name : one.name, one]),
    ),
  );
  const findService = (unit: string) => wanted.get(unit) ?? wanted.get(parseReplicaUnit(unit)?.service ?? "");
  const replicas = states.flatMap(({ name: unit, machineID: machineId, systemdSubState }) => {
    const service = findService(unit);
    const machine = names.get(machineId) ?? machineId;
    return service === undefined ? [] : { unit, service, machineId, machine, isRunning: systemdSubState === "running" };
  });
  // The states of a lost machine vanish with it.
  const online = new Set([...names].flat());
  const warnings = [...new Set(wanted.values())]
    .flatMap((service) => service.replicas)
    .filter(({ unit }) => findService(unit) !== undefined && !replicas.some((one) => one.unit === unit))
    .flatMap(({ machine }) =>
      machine === undefined || online.has(machine) ? [] : `${machine} is offline, so its replicas are missing`,
    );
  const answers = new Map<string, StatsEntity>();
  await forEachParallel([...new Set(replicas.map(({ machineId }) => machineId))], REQUESTS_MAX, async (machineID) => {
    try {
      answers.set(machineID, await services.call("getStats", { machineID }));
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      // An older fleetd refuses the calls that it does not know to the credential of a project.
      const isOld = isUnsupported(error) || error.status === 403;
      const reason = isOld ? "they need Keelson 0.6.0 or later there, and on the server that you ask" : error.message;
      warnings.push(`the figures of ${names.get(machineID) ?? machineID} are missing: ${reason}`);
    }
  });
  return { replicas, answers, warnings: [...new Set(warnings)].sort() };
}

function compare(before: Sample, now: Sample, showsAll: boolean): Usage[] {
  return now.replicas
    .flatMap(({ unit, service, machineId, machine, isRunning }): Usage | [] => {
      const [first, second] = [before.answers.get(machineId), now.answers.get(machineId)];
      const [old, stats] = [first, second].map((answer) => answer?.replicas.find((one) => one.unit === unit));
      if (!showsAll && (second === undefined ? !isRunning : stats === undefined)) return [];
      const elapsedMs = first && second ? second.monotonicMs - first.monotonicMs : 0;
      const usedMs = old?.cpuMs === undefined || stats?.cpuMs === undefined ? undefined : stats.cpuMs - old.cpuMs;
      const isComparable = usedMs !== undefined && elapsedMs > 0 && old?.groupId === stats?.groupId;
      return {
        name: unit.replace(/\.service$/, ""),
        service: service.name,
        project: service.project,
        machine,
        cpuPercent: isComparable ? Math.round((10_000 * usedMs) / elapsedMs) / 100 : null,
        memoryBytes: stats?.memoryBytes ?? null,
        memoryLimitBytes:
          stats?.memoryBytes === undefined ? null : (stats.limitBytes ?? second?.machineMemoryBytes ?? null),
        receivedBytes: stats?.receivedBytes ?? null,
        sentBytes: stats?.sentBytes ?? null,
        readBytes: stats?.readBytes ?? null,
        writtenBytes: stats?.writtenBytes ?? null,
        pids: stats?.pids ?? null,
      };
    })
    .sort((a, b) => byName.compare(a.name, b.name));
}
