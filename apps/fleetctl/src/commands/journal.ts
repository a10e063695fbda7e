import { parseSince } from "@keelson/cli/times";
import { ApiError, ClusterJournal, formatEntry, plainText } from "@keelson/fleet/client";
import { globMatches } from "@keelson/unit";
import { ifUnanswered } from "../if-unanswered.ts";
import { CommandError, type Context } from "../io.ts";
import { unitName } from "../names.ts";
import { listServicesOf, Resolver, type Target } from "../resolve.ts";
import { reportMissing } from "../sort-names.ts";
import { patiently } from "../wait.ts";
import { presentJournal } from "./inspect.ts";
import { findMachine } from "./machines.ts";

export interface JournalFlags {
  readonly lines: number;
  readonly follow: boolean;
  readonly output: string;
  readonly machine?: string;
  readonly since?: string;
  readonly grep?: string;
}

export const JOURNAL_POLL_MS = 500;
/** Their names must fit into a URL. */
const UNITS_MAX = 200;

/** Runs `fleetctl journal`: the lines of units and services from their present and former machines, in the order of time. */
export async function journal(context: Context, args: readonly string[], flags: JournalFlags): Promise<number> {
  const { io, client } = context;
  if (flags.output !== "short" && flags.output !== "cat")
    throw new CommandError(`unknown output ${JSON.stringify(flags.output)}: short or cat`);
  if (args.length === 0) throw new CommandError("One unit file must be provided.");
  const sinceMs = flags.since === undefined ? undefined : parseSince(flags.since);
  const resolver = new Resolver(context);
  const units = checkUnitCount((await Promise.all(args.map((arg) => unitsOf(context, resolver, arg)))).flat());
  const [first = ""] = units;
  const isSingle = units.length === 1 && !first.includes("*");
  const machineID = flags.machine === undefined ? undefined : findMachine(await client.machines(), flags.machine).id;
  const reader = new ClusterJournal(client, { units, lines: flags.lines, sinceMs, grep: flags.grep }, machineID);
  const reported = new Set<string>();
  try {
    let page = await reader.next(io.signal);
    // A fleetd of an earlier release cannot search. That call also explains a unit that has never run.
    const isOld = page.errors.values().some((error) => error instanceof ApiError && [404, 501].includes(error.status));
    const isEmpty = page.entries.length === 0 && !flags.follow && machineID === undefined;
    if (isSingle && sinceMs === undefined && flags.grep === undefined && (isOld || isEmpty))
      return await presentJournal(context, first, flags);
    for (;;) {
      for (const entry of page.entries)
        io.out(
          `${isSingle ? "" : `${entry.unit.replace(/\.service$/, "")} | `}${flags.output === "cat" ? plainText(entry.text) : formatEntry(entry)}\n`,
        );
      for (const [machine, error] of page.errors) {
        if (!reported.has(machine)) io.err(`WARNING: could not read the logs from ${machine}: ${error.message}`);
        reported.add(machine);
      }
      if (!flags.follow) return page.entries.length === 0 && reported.size > 0 ? 1 : 0;
      await io.sleep(JOURNAL_POLL_MS);
      io.signal.throwIfAborted();
      page = await patiently(io, Number.POSITIVE_INFINITY, () => reader.next(io.signal));
    }
  } catch (error) {
    if (!io.signal.aborted) throw error;
    return 0;
  }
}

/** Returns some units without duplicates. @throws CommandError if they are too many for one request */
export function checkUnitCount(given: readonly string[]): string[] {
  const units = [...new Set(given)];
  if (units.length <= UNITS_MAX) return units;
  throw new CommandError(`cannot read the logs of ${units.length} units at once. Select at most ${UNITS_MAX}.`);
}

/** Returns the units of a target as the journal takes them. The pattern for a service includes its former and future replicas. */
export const listJournalUnits = (target: Target): string[] =>
  target.kind === "unit" || target.kind === "replica"
    ? [target.name]
    : listServicesOf(target).map(({ name }) => `${name}@*.service`);

/** Returns the units that a name or a pattern stands for. */
async function unitsOf(context: Context, resolver: Resolver, arg: string): Promise<string[]> {
  const { client } = context;
  const name = unitName(arg);
  let found: string[];
  if (/[*?[]/.test(name)) {
    const [, prefix = "", instance] = /^(.*?)(?:@(\d*|\*))?\.service$/.exec(name) ?? [];
    const globs = (await resolver.services().catch(ifUnanswered([]))).flatMap((one) =>
      globMatches(prefix, one.name) ? `${one.name}@${instance || "*"}.service` : [],
    );
    const isOther = (unit: string) => !globs.some((glob) => globMatches(glob, unit)) && !unit.includes("@.");
    const units = (await client.units()).map((unit) => unit.name);
    found = [...globs, ...units.filter((unit) => globMatches(name, unit) && isOther(unit))];
  } else {
    const target = await resolver.find(arg).catch(ifUnanswered(undefined));
    found = target ? listJournalUnits(target) : (await client.unit(name)) === undefined ? [] : [name];
  }
  if (found.length === 0) throw await reportMissing(context, name, `Unit ${name} does not exist.`);
  return found;
}
