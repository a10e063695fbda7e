// `fleetctl logs`: what the programs have written, in the form of `docker compose logs`.
import { styleText } from "node:util";
import { ClusterJournal, JOURNAL_LINES_MAX, type JournalPage, plainText } from "@keelson/fleet/client";
import { nameInProject, parseReplicaUnit, replicaUnit, type ServiceEntity } from "@keelson/services/client";
import { forEachParallel } from "@keelson/types";
import type { JournalEntry } from "@keelson/unit";
import { ifUnanswered } from "../if-unanswered.ts";
import { CommandError, type Context } from "../io.ts";
import { listServicesOf, resolveNames, type Target } from "../resolve.ts";
import { patiently } from "../wait.ts";
import { checkUnitCount, JOURNAL_POLL_MS, listJournalUnits } from "./journal.ts";

export interface LogsFlags {
  readonly isFollowing: boolean;
  readonly sinceMs: number | undefined;
  readonly untilMs: number | undefined;
  /** The number of lines of each replica. Default: all. */
  readonly tail: number | undefined;
  readonly index: number | undefined;
  readonly hasTimes: boolean;
  readonly hasPrefix: boolean;
  readonly hasColor: boolean;
}

const READERS_MAX = 4;
/** The lines of systemd are left out, so `--tail` asks for some more. */
const SPARE_LINES = 100;
const COLORS = ["cyan", "yellow", "green", "magenta", "blue"] as const;

/** Runs `fleetctl logs`. */
export async function logs(context: Context, args: readonly string[], flags: LogsFlags): Promise<number> {
  const { io, client } = context;
  const targets = selectIndex(await resolveNames(context, args), flags.index);
  const units = checkUnitCount(targets.flatMap(listJournalUnits));
  const printer = new Printer(context, targets, flags);
  try {
    // It begins before the earlier lines are read, so that no line falls between the two.
    const follower = flags.isFollowing ? new ClusterJournal(client, { units, lines: 0 }) : undefined;
    await follower?.next(io.signal);
    const earlier = await readEarlier(context, targets, flags, printer);
    printer.print(earlier);
    if (follower === undefined) return earlier.length === 0 && printer.hasWarned ? 1 : 0;
    await follow(context, targets, follower, printer, { earlier, untilMs: flags.untilMs });
  } catch (error) {
    if (!io.signal.aborted) throw error;
  }
  return 0;
}

function selectIndex(targets: readonly Target[], index: number | undefined): readonly Target[] {
  if (index === undefined) return targets;
  const [target, other] = targets;
  if (target?.kind !== "service" || other !== undefined)
    throw new CommandError("--index needs the name of one service");
  const { service } = target;
  const replica = service.replicas.find((one) => one.index === index);
  if (index > Math.max(service.wanted, service.stopped?.replicas ?? 0, replica?.index ?? 0))
    throw new CommandError(`${service.name} has no replica ${index} (see: fleetctl ps ${service.name})`);
  return [{ kind: "replica", name: replicaUnit(service.name, index), service, replica }];
}

/** Reads each service by itself, and with `--tail` each replica, so that a talkative one cannot push out the lines of the others. */
async function readEarlier(
  { io, client }: Context,
  targets: readonly Target[],
  { sinceMs, untilMs, tail }: LogsFlags,
  printer: Printer,
): Promise<JournalEntry[]> {
  const listSources = (target: Target) =>
    tail === undefined || target.kind === "unit" || target.kind === "replica"
      ? listJournalUnits(target)
      : listServicesOf(target).flatMap(({ name, replicas }) =>
          replicas.length === 0 ? `${name}@*.service` : replicas.map(({ unit }) => unit),
        );
  const lines = Math.min(JOURNAL_LINES_MAX, (tail ?? JOURNAL_LINES_MAX) + SPARE_LINES);
  const byUnit = new Map<string, JournalEntry[]>();
  await forEachParallel(tail === 0 ? [] : [...new Set(targets.flatMap(listSources))], READERS_MAX, async (unit) => {
    const page = await new ClusterJournal(client, { units: [unit], lines, sinceMs, untilMs }).next(io.signal);
    for (const [name, entries] of Map.groupBy(printer.accept(page), (entry) => entry.unit))
      byUnit.set(name, entries.slice(-(tail ?? entries.length)));
  });
  return [...byUnit.values()].flat().sort((a, b) => a.atMs - b.atMs);
}

/** Prints new lines until the user interrupts, `untilMs` has passed, or all services have been destroyed. */
async function follow(
  { io, services }: Context,
  targets: readonly Target[],
  follower: ClusterJournal,
  printer: Printer,
  { earlier, untilMs = Number.POSITIVE_INFINITY }: { earlier: readonly JournalEntry[]; untilMs: number | undefined },
): Promise<void> {
  let printedMs = new Map(earlier.map(({ unit, atMs }) => [unit, atMs]));
  for (let isLast = false; !isLast; printedMs = new Map()) {
    await io.sleep(JOURNAL_POLL_MS);
    io.signal.throwIfAborted();
    isLast = Date.now() > untilMs;
    // Journals can be read without etcd, and so without the list of services.
    const all = await services.services().catch(ifUnanswered(undefined));
    const units = all && targets.flatMap((target) => listPresentUnits(target, all));
    if (units?.length === 0) return;
    if (units !== undefined) follower.setUnits([...new Set(units)]);
    const page = await patiently(io, Number.POSITIVE_INFINITY, () => follower.next(io.signal));
    printer.print(printer.accept(page).filter(({ unit, atMs }) => atMs > (printedMs.get(unit) ?? 0)));
  }
}

function listPresentUnits(target: Target, all: readonly ServiceEntity[]): string[] {
  if (target.kind === "project")
    return listJournalUnits({ ...target, services: all.filter((one) => one.project === target.name && !one.isOneOff) });
  return target.kind === "unit" || all.some(({ name }) => name === target.service.name) ? listJournalUnits(target) : [];
}

class Printer {
  readonly #io: Context["io"];
  readonly #flags: LogsFlags;
  /** Set if all lines are from one project, whose name the prefixes then leave out. */
  readonly #project: string | undefined;
  /** The prefixes so far. The position of each decides its colour. */
  readonly #labels = new Map<string, number>();
  readonly #warned = new Set<string>();

  constructor({ io }: Context, targets: readonly Target[], flags: LogsFlags) {
    [this.#io, this.#flags] = [io, flags];
    const services = targets.flatMap(listServicesOf);
    const projects = new Set(services.map(({ project }) => project));
    this.#project =
      projects.size === 1 && targets.every(({ kind }) => kind !== "unit") ? services[0]?.project : undefined;
    for (const { unit } of services.flatMap(({ replicas }) => replicas)) this.#label(unit);
  }

  get hasWarned(): boolean {
    return this.#warned.size > 0;
  }

  /** Returns the lines of a page that are to be shown, and warns once of each machine whose lines are missing. */
  accept({ entries, errors }: JournalPage): JournalEntry[] {
    for (const [machine, { message }] of errors) {
      if (!this.#warned.has(machine)) this.#io.err(`WARNING: could not read all logs from ${machine}: ${message}`);
      this.#warned.add(machine);
    }
    const { sinceMs = 0, untilMs = Number.POSITIVE_INFINITY } = this.#flags;
    return entries.filter(({ isManager, atMs }) => !isManager && atMs >= sinceMs && atMs <= untilMs);
  }

  print(entries: readonly JournalEntry[]): void {
    const { hasPrefix, hasTimes, hasColor } = this.#flags;
    const labels = entries.map(({ unit }) => this.#label(unit));
    const width = Math.max(0, ...this.#labels.keys().map(({ length }) => length));
    for (const [i, { atMs, text }] of entries.entries()) {
      const label = labels[i] ?? "";
      const color = COLORS[(this.#labels.get(label) ?? 0) % COLORS.length] ?? "cyan";
      const plain = `${label.padEnd(width)}  | `;
      const prefix = !hasPrefix ? "" : hasColor ? styleText(color, plain, { validateStream: false }) : plain;
      this.#io.out(`${prefix}${hasTimes ? `${formatInstant(atMs)} ` : ""}${plainText(text)}\n`);
    }
  }

  #label(unit: string): string {
    const replica = parseReplicaUnit(unit);
    const label =
      replica === undefined || this.#project === undefined
        ? plainText(unit).replace(/\.service$/, "")
        : `${nameInProject(this.#project, replica.service)}@${replica.index}`;
    this.#labels.getOrInsert(label, this.#labels.size);
    return label;
  }
}

/** Formats a time as Docker does, in UTC with nine decimals. The journal has six of them. */
function formatInstant(atMs: number): string {
  const micros = Math.round(atMs * 1_000);
  const seconds = new Date(Math.floor(micros / 1e6) * 1_000).toISOString().slice(0, 19);
  return `${seconds}.${String(micros % 1e6).padStart(6, "0")}000Z`;
}
