import type { UnitStateEntity, WhyEntity } from "@keelson/fleet/client";
import { failureOf } from "./failure.ts";
import { ifUnanswered } from "./if-unanswered.ts";
import { CommandError, type Context } from "./io.ts";
import { namedLegend } from "./legend.ts";
import { ATTEMPT_MS, type Blocking, CONFIRM_MS, POLL_MAX_MS, POLL_MIN_MS, patiently, SETTLE_MS } from "./wait.ts";

/** Maximum time to wait for the machines, some of which may not respond. */
const WAIT_MAX_MS = 30_000;
/** Time without progress after which a failure on one machine counts as the end of a rolling replacement. */
const STUCK_MS = 10_000;

/**
 * Waits until a global unit is loaded or active on each machine that should run it, or has failed there. Prints a warning when it has failed
 * on some of them. Upstream's fleetctl does not wait for global units. @throws CommandError when it has failed on all of them.
 */
export async function waitForGlobal(
  { io, client }: Context,
  name: string,
  state: "loaded" | "launched",
  blocking: Blocking,
): Promise<void> {
  if (!blocking.isBlocking) return;
  const deadlineMs = io.nowMs() + limitMs(blocking);
  const known = await client.machines().catch(ifUnanswered([]));
  let settledSinceMs: number | undefined;
  for (let pauseMs = POLL_MIN_MS; ; pauseMs = Math.min(2 * pauseMs, POLL_MAX_MS)) {
    // Upstream's fleetd has no answer to `why`.
    const [answer, states] = await patiently(io, deadlineMs, () =>
      Promise.all([client.why(name).catch(ifUnanswered(undefined)), client.states({ unitName: name })]),
    );
    const machines = answer?.machines.filter((machine) => machine.isHere) ?? [];
    const results = machines.map((machine) => {
      const found = states.find(({ machineID }) => machineID === machine.id);
      return state === "loaded" ? loadResult(machine) : startResult(machine, found);
    });
    const isSettled = !results.includes(undefined);
    const problems = results.flatMap((result, i) =>
      result === undefined || result === "" ? [] : [`\n  ${namedLegend(machines[i]?.id ?? "", known)}  ${result}`],
    );
    const nowMs = io.nowMs();
    settledSinceMs = isSettled ? (settledSinceMs ?? nowMs) : undefined;
    // A program that exits at once is active for a moment.
    const confirmMs = state === "launched" ? 2 * CONFIRM_MS : 0;
    if (isSettled && problems.length === 0 && nowMs - (settledSinceMs ?? nowMs) >= confirmMs) return;
    if (nowMs >= deadlineMs || (problems.length > 0 && nowMs - (settledSinceMs ?? nowMs) >= SETTLE_MS)) {
      if (problems.length > 0 && problems.length === machines.length) {
        throw new CommandError(
          `Error waiting for units: global unit ${name} failed on all machines:${problems.join("")}`,
        );
      }
      if (problems.length > 0) io.err(`WARNING: global unit ${name} failed on some machines:${problems.join("")}`);
      return;
    }
    io.signal.throwIfAborted();
    await io.sleep(pauseMs);
  }
}

/** Waits while the machines replace a global unit in turn. @throws CommandError when a failure or the timeout leaves some with the old version */
export async function waitForGlobalRoll(context: Context, name: string, blocking: Blocking): Promise<void> {
  const { io, client } = context;
  const known = await client.machines().catch(ifUnanswered([]));
  const patienceMs = blocking.attempts === 0 ? Number.POSITIVE_INFINITY : blocking.attempts * ATTEMPT_MS;
  let progress = { waiting: 0, sinceMs: io.nowMs() };
  for (;;) {
    const [answer, states] = await patiently(io, progress.sinceMs + patienceMs, () =>
      Promise.all([client.why(name).catch(ifUnanswered(undefined)), client.states({ unitName: name })]),
    );
    const machines = (answer?.machines ?? [])
      .filter(({ isHere }) => isHere)
      .map((machine) => {
        const state = states.find(({ machineID }) => machineID === machine.id);
        const isNew = machine.currentState === "launched";
        const result = isNew && state?.health === "unhealthy" ? "is unhealthy" : startResult(machine, state);
        return {
          legend: namedLegend(machine.id, known),
          isNew,
          result,
          isStarting: state?.systemdActiveState !== "active" || state.health === "starting",
        };
      });
    const waiting = machines.filter(({ isNew, result }) => !isNew && result === undefined).map(({ legend }) => legend);
    if (waiting.length === 0) return await waitForGlobal(context, name, "launched", blocking);
    if (waiting.length !== progress.waiting) progress = { waiting: waiting.length, sinceMs: io.nowMs() };
    const problems = machines.flatMap(({ legend, result }) => (result ? `\n  ${legend}  ${result}` : []));
    // A machine on which the unit was already failing does not hold up the others.
    const isStuck = problems.length > 0 && !machines.some(({ isStarting, result }) => isStarting && !result);
    if (io.nowMs() - progress.sinceMs >= (isStuck ? Math.min(STUCK_MS, patienceMs) : patienceMs))
      throw new CommandError(
        `Error waiting for units: global unit ${name} has not started on all machines${problems.join("")}\nThe old version still runs on: ${waiting.join(" ")}`,
      );
    io.signal.throwIfAborted();
    await io.sleep(POLL_MAX_MS);
  }
}

/**
 * Waits until a global unit has stopped on all machines, or with `inactive` until they have unloaded it. A machine that
 * sees only a start that follows would keep the old processes. Prints a warning with the machines that take longer than the timeout.
 */
export async function waitForGlobalStop(
  { io, client }: Context,
  name: string,
  state: "loaded" | "inactive",
  blocking: Blocking,
): Promise<void> {
  if (!blocking.isBlocking) return;
  const remaining = async (): Promise<string[]> => {
    if (state === "inactive") return (await client.states({ unitName: name })).map(({ machineID }) => machineID);
    const machines = (await client.why(name))?.machines ?? [];
    return machines.filter(({ currentState }) => currentState === "launched").map(({ id }) => id);
  };
  const deadlineMs = io.nowMs() + limitMs(blocking);
  for (let pauseMs = POLL_MIN_MS; ; pauseMs = Math.min(2 * pauseMs, POLL_MAX_MS)) {
    const ids = await patiently(io, deadlineMs, remaining);
    if (ids.length === 0) return;
    if (io.nowMs() >= deadlineMs) {
      const known = await client.machines().catch(ifUnanswered([]));
      const lines = ids.map((id) => `\n  ${namedLegend(id, known)}`);
      return io.err(`WARNING: global unit ${name} has not stopped yet on some machines:${lines.join("")}`);
    }
    io.signal.throwIfAborted();
    await io.sleep(pauseMs);
  }
}

function limitMs({ attempts }: Blocking): number {
  return Math.min(attempts === 0 ? WAIT_MAX_MS : attempts * ATTEMPT_MS, WAIT_MAX_MS);
}

/** Returns why a machine did not load the unit, "" when it did, and undefined before, also while it stops the unit. */
function loadResult({ problem, currentState }: WhyEntity["machines"][number]): string | undefined {
  if (problem !== undefined) return `refuses it: ${problem}`;
  return currentState === "loaded" ? "" : undefined;
}

/** Returns why the unit did not become active on a machine, "" when it did or has ended, and undefined before. */
function startResult(machine: WhyEntity["machines"][number], state: UnitStateEntity | undefined): string | undefined {
  if (machine.problem !== undefined) return loadResult(machine);
  // The state is that of the processes before a restart or a change of the unit file.
  if (machine.currentState !== "launched" || state === undefined) return undefined;
  const { systemdActiveState: active } = state;
  return failureOf(state) ?? (active === "active" || active === "inactive" ? "" : undefined);
}
