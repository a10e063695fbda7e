import { ApiError, type CordonEntity } from "@keelson/fleet/client";
import type { VolumeEntity } from "@keelson/services/client";
import { formatErrorChain } from "@keelson/types";
import { ifUnanswered, isUnsupported } from "../if-unanswered.ts";
import { CommandError, type Context, type Io } from "../io.ts";
import { followOperations } from "../operations.ts";
import { POLL_MAX_MS } from "../wait.ts";
import { oneMachine } from "./machines.ts";

type Leaver = CordonEntity["units"][number];

interface DrainFlags {
  readonly isBlocking: boolean;
  readonly isMigrating: boolean;
  /** Time for which budgets may hold back all units that are left; 0 for no limit. */
  readonly timeoutMs: number;
}

/** A unit or a volume whose data has to move. `volume` identifies it in the request. */
interface PendingMove extends Pick<Leaver, "name" | "blocker"> {
  readonly volume: string;
}

/** Runs `fleetctl drain`. A drain that cannot end, or is interrupted, is undone. */
export async function drain(context: Context, args: readonly string[], flags: DrainFlags): Promise<number> {
  const { client, io } = context;
  if (flags.isMigrating && !flags.isBlocking)
    throw new CommandError("--migrate moves the volumes one at a time, so it has to wait: leave out --no-block");
  const { id, label, cordon: before } = await oneMachine(context, args);
  const giveUp = async (problem: string): Promise<never> => {
    if (before?.operator === undefined) await client.uncordon(id);
    else await client.cordon(id, { drain: before.operator === "drain" });
    throw new CommandError(`${label} is not drained: ${problem}. The drain was cancelled.`);
  };
  if (flags.isMigrating) {
    if (before?.operator === undefined) await client.cordon(id);
    const failure = await migrate(context, id, flags.timeoutMs).catch((error: unknown) => {
      if (!(error instanceof ApiError || error instanceof CommandError)) throw error;
      return formatErrorChain(error);
    });
    if (failure !== undefined) return await giveUp(failure);
  }
  const { units } = await client.cordonOf(id);
  await client.cordon(id, { drain: true });
  if (!flags.isBlocking) {
    io.out(`Triggered drain of machine ${id}\n`);
    return 0;
  }
  const problem = await waitForEmpty(context, id, units, flags.timeoutMs);
  if (problem !== undefined) return await giveUp(problem);
  io.out(`${label} drained\n`);
  return 0;
}

/** Measures for how long nothing has been allowed to leave the machine. */
class Standstill {
  readonly #io: Io;
  readonly #timeoutMs: number;
  #sinceMs: number;
  #printed = "";

  constructor(io: Io, timeoutMs: number) {
    this.#io = io;
    this.#timeoutMs = timeoutMs;
    this.#sinceMs = io.nowMs();
  }

  reset(): void {
    this.#sinceMs = this.#io.nowMs();
  }

  /** Prints what the drain waits for. After the timeout, returns it as the reason to give up. */
  report({ name, blocker }: Pick<Leaver, "name" | "blocker">): string | undefined {
    const problem = `${name} cannot leave: ${blocker}`;
    if (this.#timeoutMs > 0 && this.#io.nowMs() - this.#sinceMs >= this.#timeoutMs) return problem;
    if (problem !== this.#printed) this.#io.err(`Waiting: ${problem}`);
    this.#printed = problem;
    return undefined;
  }
}

/** Moves all data that is in use off a machine. Returns why it gave up. */
async function migrate(context: Context, id: string, timeoutMs: number): Promise<string | undefined> {
  const { io, services } = context;
  const standstill = new Standstill(io, timeoutMs);
  const moved = new Set<string>();
  for (;;) {
    // A move takes along all units that share a volume, so the list is read again each time.
    const pending = await listPendingMoves(context, id);
    if (io.signal.aborted) return "interrupted";
    const [first] = pending;
    if (first === undefined) return undefined;
    const next = pending.find(({ volume, blocker }) => blocker === undefined && !moved.has(volume));
    if (next === undefined) {
      const problem = standstill.report({ ...first, blocker: first.blocker ?? "its move has left it on this machine" });
      if (problem !== undefined) return problem;
      await io.sleep(POLL_MAX_MS);
      continue;
    }
    const { operations } = await services.call("moveVolume", { volume: next.volume });
    if ((await followOperations(context, operations)) !== 0)
      return io.signal.aborted ? "interrupted" : `${next.name} could not be moved`;
    moved.add(next.volume);
    standstill.reset();
  }
}

/** Returns the pinned units of a machine, and the volumes of other users, such as jobs between their runs. */
async function listPendingMoves(context: Context, id: string): Promise<PendingMove[]> {
  const { client } = context;
  const { units } = await client.cordonOf(id);
  const volumes = await listUsedVolumes(context, id);
  const findBlocker = (names: readonly string[]) =>
    units.find(({ name, blocker }) => blocker !== undefined && names.includes(name))?.blocker;
  const pinned = units.filter(({ isPinned }) => isPinned).map(({ name }) => name);
  const pending: PendingMove[] = pinned.map((name) => {
    const sharers = volumes.flatMap(({ usedBy }) => (usedBy.includes(name) ? usedBy : []));
    return { name, volume: name, blocker: findBlocker([name, ...sharers]) };
  });
  for (const { id: volumeId, name, machine, usedBy } of volumes) {
    if (usedBy.some((unit) => pinned.includes(unit))) continue;
    const pins = await Promise.all(usedBy.map((unit) => client.volumes(unit)));
    // The volumes of global units and of units with Pin=false never move.
    if (pins.length > 0 && pins.every((pin) => pin !== undefined && pin.machineID !== id)) continue;
    pending.push({ name: `volume ${name}`, volume: volumeId ?? `${name}@${machine}`, blocker: findBlocker(usedBy) });
  }
  return pending;
}

async function listUsedVolumes({ services }: Context, id: string): Promise<VolumeEntity[]> {
  try {
    const { volumes } = await services.call("listVolumes", {});
    return volumes.filter(({ machineId, state }) => machineId === id && state === "in-use");
  } catch (error) {
    if (!isUnsupported(error)) throw error;
    return [];
  }
}

/** Prints each unit that has left. Returns why it gave up. */
async function waitForEmpty(
  context: Context,
  id: string,
  first: readonly Leaver[],
  timeoutMs: number,
): Promise<string | undefined> {
  const { client, io } = context;
  const standstill = new Standstill(io, timeoutMs);
  // Keeps each unit as it was first seen, because a unit that is stopping no longer reports that it is pinned.
  const awaited = new Map(first.map((unit) => [unit.name, unit]));
  while (!io.signal.aborted) {
    const { units } = await client.cordonOf(id);
    for (const unit of units) if (!awaited.has(unit.name)) awaited.set(unit.name, unit);
    const left = [...awaited.values()].filter(({ name }) => !units.some((unit) => unit.name === name));
    for (const unit of left) {
      const line = await describeDeparture(context, id, unit);
      if (line === undefined) continue;
      io.out(`${line}\n`);
      awaited.delete(unit.name);
    }
    if (awaited.size === 0) return undefined;
    const [next] = units;
    if (next === undefined || left.length > 0 || units.some(({ blocker }) => blocker === undefined)) standstill.reset();
    else {
      const problem = standstill.report(next);
      if (problem !== undefined) return problem;
    }
    await io.sleep(POLL_MAX_MS);
  }
  return "interrupted";
}

/** Says what became of a unit that no longer runs on the machine. Returns undefined while its volumes are moving. */
async function describeDeparture(
  context: Context,
  id: string,
  { name, isPinned, hasBudget }: Leaver,
): Promise<string | undefined> {
  if (name === "ingress") return "Load balancers have had time to see that /.fleet/ready fails";
  const stopped = `Unit ${name} has stopped until uncordon: its volumes are on this machine`;
  // Only replicas can have Migrate=, and every replica has a budget.
  if (!hasBudget) return isPinned ? stopped : `Unit ${name} has left`;
  if (isPinned) return `${stopped}. A service with Migrate=true would move with its volumes instead`;
  const isDataHere = async () => (await context.client.volumes(name).catch(ifUnanswered(undefined)))?.machineID === id;
  if (!(await isDataHere())) return `Unit ${name} has left`;
  const isMoving = (await listUsedVolumes(context, id)).some(
    ({ usedBy, operation }) => usedBy.includes(name) && operation?.kind === "move" && operation.end === undefined,
  );
  // The move may also have been completed between the two requests.
  if (isMoving || !(await isDataHere())) return undefined;
  return `${stopped} and could not be moved (see: fleetctl volume operations)`;
}
