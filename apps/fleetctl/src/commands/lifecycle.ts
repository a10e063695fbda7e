import { type DesiredState, type UnitEntity, type UnitStateEntity } from "@keelson/fleet/client";
import { formatErrorChain } from "@keelson/types";
import { parseRequirements, parseUnitName } from "@keelson/unit";
import { type CreateOptions, createUnits } from "../create.ts";
import { CommandError, type Context } from "../io.ts";
import { isGlobal, unitName } from "../names.ts";
import { replaceInTurn } from "../rolling-replace.ts";
import { reportMissing } from "../sort-names.ts";
import { type Blocking, waitForActive, waitForGone, waitForState } from "../wait.ts";
import { waitForGlobal, waitForGlobalStop } from "../wait-global.ts";
import { warnOfUnsetVariables } from "../warn-unset.ts";

/** Maximum number of units that are requested one by one; for more, the whole list is read. */
const LOOKUPS_MAX = 16;

/** Runs `fleetctl submit`. */
export async function submit(context: Context, args: readonly string[], options: CreateOptions): Promise<number> {
  if (args.length === 0) return nothing(context);
  await createUnits(context, args, "submit", options);
  return 0;
}

/** Runs `fleetctl load`. */
export async function load(
  context: Context,
  args: readonly string[],
  options: CreateOptions & Blocking,
): Promise<number> {
  if (args.length === 0) return nothing(context);
  const { names, globals } = await activate(context, args, "load", options);
  await waitForState(context, names, "loaded", "load", options);
  await Promise.all(globals.map((name) => waitForGlobal(context, name, "loaded", options)));
  return 0;
}

/** `fleetctl start`: waits until the units are active. */
export async function start(
  context: Context,
  args: readonly string[],
  options: CreateOptions & Blocking,
): Promise<number> {
  if (args.length === 0) return nothing(context);
  const { names, globals } = await activate(context, args, "start", options);
  await waitForState(context, names, "launched", "start", options);
  await waitForActive(context, names, options);
  await Promise.all(globals.map((name) => waitForGlobal(context, name, "launched", options)));
  if (options.isBlocking)
    await warnOfUnsetVariables(context, options.replace ? args.map(unitName) : [...names, ...globals]);
  return 0;
}

/** Runs `fleetctl stop`. */
export async function stop(context: Context, args: readonly string[], blocking: Blocking): Promise<number> {
  const { io } = context;
  const units = await findUnits(context, args);
  if (units === undefined) return 0;
  refuseReplicas(units.filter((unit) => !isRun(unit)));
  const stopping: string[] = [];
  const stopped: string[] = [];
  const globals = units.filter(isGlobal);
  // The controller then removes the unit of a run.
  const runs = units.filter(isRun).map(({ name }) => name);
  for (const name of runs) await context.client.setDesiredState(name, "inactive");
  if (runs.length > 0) await waitForGone(context, runs, blocking);
  for (const unit of units.filter((one) => !isRun(one))) {
    const current = unit.currentState ?? "inactive";
    if (!isGlobal(unit) && current === "inactive") {
      throw new CommandError(`Unable to stop unit ${unit.name} in state inactive`);
    }
    const isStopped = await setDesired(context, unit, "loaded");
    if (isGlobal(unit)) io.out(`Triggered global unit ${unit.name} stop\n`);
    else (isStopped ? stopped : stopping).push(unit.name);
  }
  await orFail(waitForState(context, stopping, "loaded", "stop", blocking), "stop", stopping);
  await Promise.all(globals.map(({ name }) => waitForGlobalStop(context, name, "loaded", blocking)));
  io.err(`Successfully stopped units [${stopping.join(" ")}].`);
  await warnOfRunning(context, stopped);
  return 0;
}

/** Prints a warning for units that run although their desired state was `loaded` before: since it does not change, their machine does not stop them. */
async function warnOfRunning(context: Context, names: readonly string[]): Promise<void> {
  for (const { name, systemdActiveState: active } of await statesOf(context, names)) {
    if (active !== "active" && active !== "activating") continue;
    context.io.err(
      `WARNING: unit ${name} is still running, because it was started by a timer, a socket or another unit. ` +
        `To stop it: fleetctl start ${name} && fleetctl stop ${name}`,
    );
  }
}

/** Runs `fleetctl unload`. */
export async function unload(context: Context, args: readonly string[], blocking: Blocking): Promise<number> {
  const { io } = context;
  const units = await findUnits(context, args);
  if (units === undefined) return 0;
  refuseReplicas(units);
  const waiting: string[] = [];
  const globals = units.filter(isGlobal);
  for (const unit of units) {
    if ((await setDesired(context, unit, "inactive")) && !isGlobal(unit)) continue;
    if (isGlobal(unit)) io.out(`Triggered global unit ${unit.name} unload\n`);
    else waiting.push(unit.name);
  }
  await orFail(waitForState(context, waiting, "inactive", "unload", blocking), "unload", waiting);
  await Promise.all(globals.map(({ name }) => waitForGlobalStop(context, name, "inactive", blocking)));
  io.err(`Successfully unloaded units [${waiting.join(" ")}].`);
  return 0;
}

/** `fleetctl destroy`: waits until the units have stopped on all machines. */
export async function destroy(context: Context, args: readonly string[], blocking: Blocking): Promise<number> {
  const { io, client } = context;
  const units = await findUnits(context, args);
  if (units === undefined) return 0;
  let exitCode = 0;
  for (const unit of units) {
    try {
      await client.destroyUnit(unit.name);
      await waitForGone(context, [unit.name], blocking);
      io.out(`Destroyed ${unit.name}\n`);
    } catch (error) {
      io.err(`Error destroying units: ${formatErrorChain(error)}`);
      exitCode = 1;
    }
  }
  return exitCode;
}

/** `fleetctl restart`: stops and starts the units one at a time. */
export async function restart(context: Context, args: readonly string[], blocking: Blocking): Promise<number> {
  const { io, client } = context;
  const units = await findUnits(context, args);
  if (units === undefined) return 0;
  let exitCode = 0;
  for (const unit of units) {
    if (isGlobal(unit)) {
      io.err(
        `Unable to restart global unit ${unit.name} on one machine at a time; to restart it on all at once: ` +
          `fleetctl stop ${unit.name} && fleetctl start ${unit.name}`,
      );
      exitCode = 1;
      continue;
    }
    if ((unit.currentState ?? "inactive") === "inactive") {
      io.err(`Unable to restart unit ${unit.name} in state inactive`);
      exitCode = 1;
      continue;
    }
    if (unit.currentState === "launched") {
      await client.setDesiredState(unit.name, "loaded");
      try {
        await waitForState(context, [unit.name], "loaded", "restart", { ...blocking, isBlocking: true });
      } catch (error) {
        // After a timeout or Ctrl-C the unit would stay stopped. Its machine starts it as soon as it has stopped.
        await client.setDesiredState(unit.name, "launched");
        throw error;
      }
    }
    await client.setDesiredState(unit.name, "launched");
    await waitForState(context, [unit.name], "launched", "restart", blocking);
    await waitForActive(context, [unit.name], blocking);
  }
  return exitCode;
}

const isRun = ({ name, options }: UnitEntity): boolean =>
  parseRequirements(options, parseUnitName(name)).requirements.isRun === true;

/** A replica with volumes may be stopped, so that they can be copied for `move`. */
function refuseReplicas(units: readonly UnitEntity[]): void {
  for (const { name, options } of units) {
    const { service, volumes } = parseRequirements(options, parseUnitName(name)).requirements;
    if (service !== undefined && volumes === undefined)
      throw new CommandError(
        `${name} is a replica of the service ${service}: use fleetctl stop ${service}, scale or destroy`,
      );
  }
}

function nothing({ io }: Context): number {
  io.err("No units given");
  return 0;
}

/** Returns the named units of the registry. Prints a message and returns undefined when there are none. */
async function findUnits(context: Context, args: readonly string[]): Promise<UnitEntity[] | undefined> {
  if (args.length === 0) {
    nothing(context);
    return undefined;
  }
  const names = args.map(unitName);
  const all = names.length > LOOKUPS_MAX ? await context.client.units() : await lookUp(context, names);
  const units = new Map(all.map((unit) => [unit.name, unit]));
  const found = names.flatMap((name) => units.get(name) ?? []);
  if (found.length > 0) return found;
  context.io.err((await reportMissing(context, names[0] ?? "", "Units not found in registry")).message);
  return undefined;
}

async function lookUp({ client }: Context, names: readonly string[]): Promise<UnitEntity[]> {
  const units = await Promise.all(names.map((name) => client.unit(name)));
  return units.filter((unit) => unit !== undefined);
}

/** Units whose state a command waits for. */
interface Activated {
  /** Ordinary units that have yet to reach the state. */
  readonly names: readonly string[];
  readonly globals: readonly string[];
}

/** Creates units, and loads or starts them together with those that they need. */
async function activate(
  context: Context,
  args: readonly string[],
  command: "load" | "start",
  options: CreateOptions & Blocking,
): Promise<Activated> {
  const { needed, replacements } = await createUnits(context, args, command, options);
  const others = args.filter((arg) => !replacements.some(({ unit }) => unit.name === unitName(arg)));
  const [state, failure] =
    command === "load" ? (["loaded", "Error loading units"] as const) : (["launched", "Error starting units"] as const);
  if (command === "start") await stopFailed(context, others, options);
  await raise(context, needed.filter(isGlobal), state);
  const activated = await setAll(context, others, state, command, failure);
  // Last, so that the engine places all of them together, on a machine where each can run.
  const peers = needed.filter((unit) => !isGlobal(unit));
  await raise(context, peers, state);
  await replaceInTurn(context, replacements, options);
  return activated;
}

/**
 * Stops the units that have failed, so that they start again, as with `systemctl start`. The same holds for those with `BindsTo=` that
 * systemd has stopped because the other unit ended.
 */
async function stopFailed(context: Context, args: readonly string[], blocking: Blocking): Promise<void> {
  const names = args.map(unitName);
  const states = new Map((await statesOf(context, names)).map((state) => [state.name, state.systemdActiveState]));
  const units = await lookUp(
    context,
    [...new Set(names)].filter((name) => ["failed", "inactive"].includes(states.get(name) ?? "")),
  );
  const isDown = ({ name, options }: UnitEntity) =>
    states.get(name) === "failed" || options.some((option) => option.section === "Unit" && option.name === "BindsTo");
  const stopping = units
    .filter((unit) => !isGlobal(unit) && unit.currentState === "launched" && isDown(unit))
    .map(({ name }) => name);
  for (const name of stopping) await context.client.setDesiredState(name, "loaded");
  await waitForState(context, stopping, "loaded", "start", { ...blocking, isBlocking: true });
}

async function statesOf({ client }: Context, names: readonly string[]): Promise<UnitStateEntity[]> {
  if (names.length > LOOKUPS_MAX) return (await client.states()).filter(({ name }) => names.includes(name));
  return (await Promise.all(names.map((unitName) => client.states({ unitName })))).flat();
}

/** Desired states, each of which includes those before it. */
const STATES: readonly DesiredState[] = ["inactive", "loaded", "launched"];

/** Sets the desired state of units unless they have a further one. */
async function raise(
  { client }: Context,
  units: readonly { readonly name: string }[],
  state: DesiredState,
): Promise<void> {
  for (const { name } of units) {
    const unit = await client.unit(name);
    if (unit !== undefined && STATES.indexOf(unit.desiredState) < STATES.indexOf(state))
      await client.setDesiredState(name, state);
  }
}

/**
 * Sets the desired state of a unit, and returns whether the unit was in it already. Writes it in any case: a fleetd that is cut off from etcd
 * answers reads with the states that it remembers, and refuses only writes.
 */
async function setDesired({ client }: Context, unit: UnitEntity, state: DesiredState): Promise<boolean> {
  await client.setDesiredState(unit.name, state);
  if (unit.desiredState !== state) return false;
  return isGlobal(unit) || (await client.unit(unit.name))?.currentState === state;
}

/** Sets the desired state of all units. */
async function setAll(
  context: Context,
  args: readonly string[],
  state: DesiredState,
  verb: string,
  failure: string,
): Promise<Activated> {
  const { io, client } = context;
  const names: string[] = [];
  const globals: string[] = [];
  try {
    for (const name of args.map(unitName)) {
      const unit = await client.unit(name);
      if (unit === undefined) throw new CommandError(`unable to find unit ${name}`);
      if (isGlobal(unit)) globals.push(name);
      if (await setDesired(context, unit, state)) continue;
      if (isGlobal(unit)) io.out(`Triggered global unit ${name} ${verb}\n`);
      else names.push(name);
    }
  } catch (error) {
    throw new CommandError(`${failure}: ${formatErrorChain(error)}`);
  }
  return { names, globals };
}

async function orFail(waiting: Promise<void>, verb: string, names: readonly string[]): Promise<void> {
  try {
    await waiting;
  } catch (error) {
    throw new CommandError(`Failed to ${verb} units [${names.join(" ")}]. err: ${formatErrorChain(error)}`);
  }
}
