import type { MachineEntity, UnitEntity, WhyEntity } from "@keelson/fleet/client";
import { formatErrorChain } from "@keelson/types";
import { formatOptions, type UnitStatus } from "@keelson/unit";
import { failureOf } from "../failure.ts";
import { ifUnanswered } from "../if-unanswered.ts";
import { CommandError, type Context } from "../io.ts";
import { machineLegend, namedLegend } from "../legend.ts";
import { descriptionOf, isGlobal, unitName } from "../names.ts";
import { reportMissing } from "../sort-names.ts";
import { describeUnset } from "../warn-unset.ts";

/**
 * Exit code of `status` for a unit that is not active, as systemctl's, and of `why` for one that has failed. EXIT_WAITING is that of `why` for a
 * unit that waits for a machine or is refused by its machine.
 */
export const EXIT_NOT_ACTIVE = 3;
export const EXIT_WAITING = 4;

/** Time, host and program at the start of a line in journald's short format. */
const JOURNAL_PREFIX = /^[A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d \S+ [^\s:]+: /;

/** Runs `fleetctl cat`. */
export async function cat(context: Context, args: readonly string[]): Promise<number> {
  const { io, client } = context;
  const [arg] = args;
  if (arg === undefined || args.length !== 1) throw new CommandError("One unit file must be provided");
  const name = unitName(arg);
  const unit = await client.unit(name);
  if (unit === undefined) throw await reportMissing(context, name, `Unit ${name} not found`);
  if (unit.hiddenHash !== undefined) throw new CommandError(`Unable to print unit ${name}: this needs the role admin`);
  io.out(formatOptions(unit.options));
  return 0;
}

/** Runs `fleetctl status`. */
export async function status(
  context: Context,
  args: readonly string[],
  flags: { readonly output: string; readonly machine?: string },
): Promise<number> {
  if (args.length === 0) throw new CommandError("One unit file must be provided.");
  let exitCode = 0;
  for (const [i, arg] of args.entries()) {
    const unit = await existing(context, unitName(arg));
    const machineIds = await machinesOf(context, unit, flags.machine);
    if (machineIds.length === 0) {
      const problem = (await context.client.states({ unitName: unit.name })).find((state) => state.problem)?.problem;
      const reason = problem === undefined ? "" : `\n  ${problem}`;
      throw new CommandError(`Unit ${unit.name} does not appear to be loaded.${reason}`);
    }
    for (const [k, machineID] of machineIds.entries()) {
      if ((i > 0 || k > 0) && flags.output === "text") context.io.out("\n");
      const found = await context.client.status(unit.name, machineID);
      await showStatus(context, unit, found, flags.output);
      if (found.activeState !== "active") exitCode = EXIT_NOT_ACTIVE;
    }
  }
  return exitCode;
}

async function showStatus(
  { io, client }: Context,
  unit: UnitEntity,
  found: UnitStatus & { readonly machineID: string },
  output: string,
): Promise<void> {
  if (output === "json") return io.out(`${JSON.stringify(found, null, 2)}\n`);
  const description = descriptionOf(unit);
  const machines = await client.machines().catch(ifUnanswered([]));
  io.out(`● ${unit.name}${description === "" ? "" : ` - ${description}`}\n`);
  io.out(`   Loaded: ${found.loadState}\n`);
  const result = found.activeState === "failed" && found.result !== undefined ? ` (Result: ${found.result})` : "";
  io.out(`   Active: ${found.activeState} (${found.subState})${result}\n`);
  if (found.mainPid !== undefined) io.out(` Main PID: ${found.mainPid}\n`);
  if (found.statusText !== undefined) io.out(`   Status: "${found.statusText}"\n`);
  const { name = "" } = machines.find(({ id }) => id === found.machineID) ?? {};
  io.out(`  Machine: ${machineLegend(found.machineID, machines, false)}${name === "" ? "" : ` (${name})`}\n`);
  const [state] = await client.states({ unitName: unit.name, machineID: found.machineID });
  const { problem = "" } = state ?? {};
  if (problem !== "") io.out(`  Refused: ${problem}\n`);
  for (const warning of found.warnings ?? []) if (!problem.includes(warning)) io.out(`  Warning: ${warning}\n`);
  if (found.unsetVariables !== undefined) io.out(`  Warning: ${describeUnset(found.unsetVariables)}\n`);
  io.out("\n");
  for await (const line of client.journal(unit.name, { lines: 10, machineID: found.machineID })) io.out(`${line}\n`);
}

/** Prints the journal of a unit from the machine on which it is loaded. */
export async function presentJournal(
  context: Context,
  name: string,
  flags: { readonly lines: number; readonly follow: boolean; readonly output: string; readonly machine?: string },
): Promise<number> {
  const unit = await existing(context, name);
  const [machineID, ...others] = await machinesOf(context, unit, flags.machine);
  if (machineID === undefined) throw new CommandError(`Unit ${unit.name} does not appear to be running.`);
  if (others.length > 0) {
    throw new CommandError(
      `Unable to retrieve journal of global unit ${unit.name}.\nName one machine: --machine ${machineID.slice(0, 8)}`,
    );
  }
  const { io, client } = context;
  try {
    const lines = client.journal(unit.name, { lines: flags.lines, follow: flags.follow, machineID, signal: io.signal });
    const show = (line: string) => (flags.output === "cat" ? line.replace(JOURNAL_PREFIX, "") : line);
    for await (const line of lines) io.out(`${show(line)}\n`);
  } catch (error) {
    if (!io.signal.aborted) throw error;
  }
  return 0;
}

/** `fleetctl why`: explains where a unit runs, or why it does not. */
export async function why(
  context: Context,
  args: readonly string[],
  flags: { readonly output: string },
): Promise<number> {
  if (args.length === 0) throw new CommandError("One unit file must be provided.");
  let exitCode = 0;
  for (const arg of args) {
    const name = unitName(arg);
    const answer = await context.client.why(name);
    if (answer === undefined) throw await reportMissing(context, name, `Unit ${name} does not exist.`);
    const failures = await failuresOf(context, answer);
    if (flags.output === "json") context.io.out(`${JSON.stringify(answer, null, 2)}\n`);
    else context.io.out(explainWhy(answer, failures, await context.client.machines().catch(ifUnanswered([]))));
    if (answer.desiredState === "inactive") continue;
    const accepting = answer.machines.filter(({ isHere, problem }) => isHere && problem === undefined);
    if (accepting.length === 0) exitCode = EXIT_WAITING;
    else if (accepting.every(({ id }) => failures.has(id))) exitCode = Math.max(exitCode, EXIT_NOT_ACTIVE);
  }
  return exitCode;
}

/** Returns the machines on which the unit was started and has failed, each with a sentence. */
async function failuresOf({ client }: Context, { name, machines }: WhyEntity): Promise<ReadonlyMap<string, string>> {
  const launched = machines.filter(({ currentState, problem }) => currentState === "launched" && problem === undefined);
  if (launched.length === 0) return new Map();
  const states = await client.states({ unitName: name });
  return new Map(
    states.flatMap((state) => {
      const failure = launched.some(({ id }) => id === state.machineID) ? failureOf(state) : undefined;
      return failure === undefined ? [] : [[state.machineID, failure]];
    }),
  );
}

function explainWhy(
  { name, desiredState, currentState, machines, machineID, reason, isSlow }: WhyEntity,
  failures: ReadonlyMap<string, string>,
  known: readonly MachineEntity[],
): string {
  const legend = (id: string) => namedLegend(id, known);
  if (desiredState === "inactive")
    return `${name} is not scheduled: its desired state is inactive (fleetctl start ${name})\n`;
  const here = machines.filter((machine) => machine.isHere).map(({ id }) => legend(id));
  // Only a unit that waits for the machine with its volumes has both.
  if (machineID !== undefined && reason !== undefined) return `${name} waits: ${reason}\n`;
  const lines = [
    machineID !== undefined || here.length > 0
      ? `${name} is ${currentState ?? "scheduled"} on ${here.length > 0 ? here.join(", ") : legend(machineID ?? "")}`
      : `${name} waits: ${machines.length === 0 ? "zero agents available" : "no agents able to run job"}`,
    ...machines.flatMap(({ id, problem }) =>
      problem === undefined ? [] : [`  ${legend(id)}  refuses it: ${problem}`],
    ),
    ...[...failures].map(([id, failure]) => `  ${legend(id)}  ${failure}`),
    ...machines
      .filter((machine) => !machine.isHere)
      .map(({ id, refusal }) => `  ${legend(id)}  ${refusal ?? "could run it, but was not chosen"}`),
    ...(isSlow === true
      ? ["  Finding a machine is taking a long time. Check whether MachineOf= ties the unit to many others."]
      : []),
  ];
  return `${lines.join("\n")}\n`;
}

async function existing(context: Context, name: string): Promise<UnitEntity> {
  const unit = await context.client.unit(name).catch((error: unknown) => {
    throw new CommandError(`Error retrieving unit ${name}: ${formatErrorChain(error)}`);
  });
  if (unit === undefined) throw await reportMissing(context, name, `Unit ${name} does not exist.`);
  return unit;
}

/** Returns the machines on which the unit is loaded, or the one of them whose id starts with `wanted`. */
async function machinesOf({ client }: Context, unit: UnitEntity, wanted: string | undefined): Promise<string[]> {
  const states = await client.states({ unitName: unit.name });
  const ids = states.map((state) => state.machineID).sort();
  if (wanted !== undefined) {
    const named = (await client.machines()).filter(({ name }) => name === wanted).map(({ id }) => id);
    const found = ids.filter((id) => (named.length > 0 ? named.includes(id) : id.startsWith(wanted)));
    if (found.length === 0)
      throw new CommandError(
        `Unit ${unit.name} is not loaded on machine ${wanted}. Run fleetctl list-units to see where it is.`,
      );
    if (found.length > 1) throw new CommandError("found more than one machine");
    return found;
  }
  if (isGlobal(unit)) return ids;
  const { machineID } = unit;
  return machineID === undefined || (unit.currentState ?? "inactive") === "inactive" ? [] : [machineID];
}
