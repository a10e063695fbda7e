import type { UnitEntity } from "@keelson/fleet/client";
import { formatErrorChain } from "@keelson/types";
import { hashOptions, parseUnitName, type UnitOption } from "@keelson/unit";
import { ifUnanswered } from "./if-unanswered.ts";
import { CommandError, type Context } from "./io.ts";
import { isGlobal } from "./names.ts";
import { type Blocking, waitForActive, waitForState } from "./wait.ts";
import { waitForGlobalRoll } from "./wait-global.ts";

/** A started unit, and its new unit file. */
export interface Replacement {
  readonly unit: UnitEntity;
  readonly options: readonly UnitOption[];
}

const templateOf = (name: string): string => parseUnitName(name).template ?? name;

/**
 * Replaces started units, one instance of each template at a time, those that are down first. Different templates go together, since an instance
 * and its sidekick may need each other. Stops at the first failure. @throws CommandError
 */
export async function replaceInTurn(context: Context, all: readonly Replacement[], blocking: Blocking): Promise<void> {
  const { client, io } = context;
  for (const { unit, options } of all.filter((one) => isGlobal(one.unit))) {
    await client.rollGlobalUnit(unit.name, options);
    io.out(`Triggered global unit ${unit.name} start\n`);
    await waitForGlobalRoll(context, unit.name, blocking);
  }
  const replacements = all.filter(({ unit }) => !isGlobal(unit));
  if (replacements.length === 0) return;
  const states = await client.states();
  const up = new Set(
    states
      .filter((state) => state.systemdActiveState === "active" && state.health !== "unhealthy")
      .map(({ name }) => name),
  );
  const sorted = replacements.toSorted((a, b) => Number(up.has(a.unit.name)) - Number(up.has(b.unit.name)));
  const queues = [...Map.groupBy(sorted, ({ unit }) => templateOf(unit.name)).values()];
  const nameOf = ({ unit }: Replacement) => unit.name;
  while (queues.some((queue) => queue.length > 0)) {
    for (const [next] of queues) if (next !== undefined) await checkBudget(context, next.unit, up);
    const round = queues.flatMap((queue) => queue.splice(0, 1));
    for (const { unit, options } of round) await client.createUnit(unit.name, options);
    try {
      await waitForState(context, round.map(nameOf), "launched", "start", blocking);
      await waitForActive(context, round.map(nameOf), blocking);
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
      const kept = [...(await restoreRefused(context, round)), ...queues.flat()].map(nameOf);
      throw kept.length === 0 ? error : new CommandError(`${formatErrorChain(error)}\nNot replaced: ${kept.join(" ")}`);
    }
    for (const { unit } of round) up.add(unit.name);
  }
}

/** A budget that allows nothing although all instances are up is meant for drains, and would forbid every new version. */
async function checkBudget(
  { client }: Context,
  { name, machineID = "", options }: UnitEntity,
  up: ReadonlySet<string>,
): Promise<void> {
  if (!options.some((option) => option.name === "MinAvailable")) return;
  const blocker = (await client.cordonOf(machineID).catch(ifUnanswered(undefined)))?.units.find(
    (one) => one.name === name,
  )?.blocker;
  if (blocker === undefined) return;
  const down = (await client.units()).find(
    (one) => templateOf(one.name) === templateOf(name) && one.desiredState === "launched" && !up.has(one.name),
  );
  if (down !== undefined)
    throw new CommandError(`Unable to replace unit ${name} while ${down.name} is down: ${blocker}`);
}

/** Gives units that still run their old version their old unit file again, so that they also survive a reboot. Returns them. */
async function restoreRefused({ client }: Context, round: readonly Replacement[]): Promise<Replacement[]> {
  const states = await client.states().catch(ifUnanswered([]));
  const refused = round.filter(({ unit, options }) =>
    states.some((state) => state.name === unit.name && state.refusedHash === hashOptions(options)),
  );
  for (const { unit } of refused) await client.createUnit(unit.name, unit.options);
  return refused;
}
