import type { Answer } from "../answer.ts";
import { FIRST_TOKEN, formatAddress } from "../token.ts";
import type { Effect, Machine, MachineEvent, Moment, Settings, State, Step, WorkEvent } from "./model.ts";
import { newToken, pause, plan } from "./plan.ts";
import { bootstrapped, lacksKey, learn, removed } from "./state.ts";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
/** A clock before this time (2026-12-01) was never set: the machine has no battery for it. */
const UNSET_BEFORE_MS = 1_796_083_200_000;
/** Clocks of servers may differ by this much, since certificates begin an hour early. */
const CLOCK_TOLERANCE_MS = 1_800_000;
/** A conflict with another writer is over as soon as the changed records have arrived. */
const CONFLICT_MS = 1_000;

/** Maximum interval at which a clone reports to the original. */
const CLONE_MS = 10_000;

const PUBLISH: Effect = { do: "publish" };

export function startMachine(state: State, settings: Settings): Machine {
  const nothing = { view: undefined, floor: 0, isAway: false, work: undefined, op: 0, failures: 0, asked: 0 };
  return { settings, state, ...nothing };
}

/** Handles one event. A pure function. */
export function stepMachine(machine: Machine, event: MachineEvent, moment: Moment): Step {
  switch (event.type) {
    case "start":
      return start(machine, moment);
    case "tick":
      return plan(machine, moment);
    case "moved":
      return plan(
        { ...machine, settings: { ...machine.settings, hosts: event.hosts, address: event.address } },
        moment,
      );
    case "bootstrapped":
      return bootstrap(machine, event, moment);
    case "restored":
      return plan(
        { ...machine, state: { ...machine.state, firstAdmin: event.firstAdmin }, view: undefined, floor: 0 },
        moment,
      );
    case "hinted": {
      const work = machine.work === "pause" ? undefined : machine.work;
      // osctl repeats its hint, whose first server may be gone.
      const isSame = machine.hints?.map(formatAddress).join() === event.servers.map(formatAddress).join();
      return plan({ ...machine, hints: event.servers, work, failures: 0, asked: isSame ? machine.asked : 0 }, moment);
    }
    case "relocated": {
      const work = machine.work === "pause" ? undefined : machine.work;
      const { servers } = event;
      return plan({ ...machine, state: { ...machine.state, servers }, hints: [], work, failures: 0 }, moment);
    }
    case "view": {
      if (event.view.revision < machine.floor) return { machine, effects: [] };
      const state = learn(machine.state, event.view, moment.nowMs);
      const isReported = event.view.seen.get(state.id)?.address?.host === machine.settings.address.host;
      const vacated = isReported ? undefined : machine.vacated;
      const next: Machine = { ...machine, state, view: event.view, isAway: false, vacated };
      return plan(next, moment, state === machine.state ? [] : [PUBLISH]);
    }
    case "away":
      // After a restore from a snapshot, revisions may be lower than before.
      return plan({ ...machine, view: undefined, floor: 0, isAway: true }, moment);
    case "probed":
    case "answered":
    case "signed":
    case "made":
    case "committed":
    case "failed":
    case "rested":
      if (event.op !== machine.op || machine.work === undefined) return { machine, effects: [] };
      return finish({ ...machine, work: undefined }, event, moment);
  }
}

/** Returns why the first machine refuses a CA, or undefined. */
export function whyNotBootstrapped({ state, settings: { token } }: Machine, ca: string): string | undefined {
  if (state.caBundle !== undefined) return "this machine has a cluster already";
  if (token?.id !== FIRST_TOKEN) return "the settings of this machine do not make it the first one of a cluster";
  return token.ca === ca ? undefined : "this is not the CA that this machine's settings name";
}

function start(machine: Machine, moment: Moment): Step {
  const { own, knownMs } = machine.state;
  const effects = own === undefined ? [] : [PUBLISH];
  if (moment.nowMs >= UNSET_BEFORE_MS || knownMs <= moment.nowMs) return plan(machine, moment, effects);
  return plan(machine, { ...moment, nowMs: knownMs }, [{ do: "set-clock", nowMs: knownMs }, ...effects]);
}

function bootstrap(machine: Machine, event: Extract<MachineEvent, { type: "bootstrapped" }>, moment: Moment): Step {
  const { ca, firstAdmin } = event;
  if (whyNotBootstrapped(machine, ca.id) !== undefined) return { machine, effects: [] };
  const state = bootstrapped(machine.state, ca, firstAdmin);
  const { nowMs = moment.nowMs } = event;
  if (Math.abs(nowMs - moment.nowMs) < HOUR_MS) return plan({ ...machine, state }, moment);
  return plan({ ...machine, state }, { ...moment, nowMs }, [{ do: "set-clock", nowMs }]);
}

function finish(machine: Machine, event: WorkEvent, moment: Moment): Step {
  switch (event.type) {
    case "probed":
      // A clone does not take over while the original reboots: its disk is out of date.
      if (event.isTaken || machine.original !== undefined)
        return pause({ ...machine, original: event.address }, moment, [], CLONE_MS);
      return plan({ ...machine, vacated: event.address.host }, moment);
    case "answered":
      return takeAnswer({ ...machine, isAway: false }, event.answer, moment);
    case "signed": {
      const own = { ...event.issued, renewMs: renewMs(moment), hosts: machine.settings.hosts };
      return plan({ ...machine, state: { ...machine.state, own }, failures: 0 }, moment, [PUBLISH]);
    }
    case "made":
      return plan({ ...machine, state: { ...machine.state, made: event.made } }, moment);
    case "committed":
      if (!event.isCommitted) return pause(machine, moment, [], CONFLICT_MS);
      return plan({ ...machine, floor: event.revision, failures: 0 }, moment);
    case "failed":
      return pause({ ...machine, problem: event.reason }, moment);
    case "rested":
      return plan(machine, moment);
  }
}

function takeAnswer(machine: Machine, answer: Answer, moment: Moment): Step {
  if (answer.kind === "unavailable") return agreeOnTime({ ...machine, problem: answer.message }, answer, moment);
  if (answer.kind === "refused") {
    const state = answer.code === "revoked" ? removed(machine.state) : machine.state;
    const refused: Machine = { ...machine, state, problem: answer.message };
    return state.isRemoved ? plan(refused, moment, [PUBLISH]) : pause(refused, moment);
  }
  const { name, role, issued, caBundle, revoked, nowMs } = answer;
  const { state, settings } = machine;
  const token = newToken(machine);
  const fresh = answer.caKeys.map(({ id }) => id);
  const keys = [...state.caKeys.filter(({ id }) => !fresh.includes(id)), ...answer.caKeys];
  const next: State = {
    ...state,
    name,
    role,
    // This certificate has one address. A server then signs one with all of its own.
    own: {
      ...issued,
      renewMs: renewMs({ ...moment, nowMs }),
      hosts: role === "server" && settings.hosts.length > 1 ? [] : settings.hosts,
    },
    caBundle,
    caKeys: keys.filter(({ id }) => caBundle.trusted.some((ca) => ca.id === id)),
    revoked,
    servers: answer.servers.length > 0 ? answer.servers : state.servers,
    ...(token === undefined ? {} : { joinedBy: token.id }),
    knownMs: nowMs,
  };
  const { problem: _, ...healthy } = machine;
  const joined: Machine = { ...healthy, state: next, floor: Math.max(machine.floor, answer.revision) };
  // Also a clock that is days ahead: each certificate would be due for renewal at once.
  const isClockRight = Math.abs(nowMs - moment.nowMs) < HOUR_MS;
  const effects: Effect[] = isClockRight ? [PUBLISH] : [{ do: "set-clock", nowMs }, PUBLISH];
  // Not every server has a new CA's key yet; the next one is asked after a while.
  // A clock that cannot be set must not make this machine ask without end.
  if (lacksKey(next, machine.view) || !isClockRight) return pause(joined, moment, effects);
  return plan({ ...joined, failures: 0 }, moment, effects);
}

/**
 * Without a quorum nobody knows the time. If that is because the clocks of the servers differ, all of them go to the earliest clock, but not before the
 * last time at which the cluster has worked: each pair computes the same, so a quorum can meet.
 */
function agreeOnTime(machine: Machine, answer: Extract<Answer, { kind: "unavailable" }>, moment: Moment): Step {
  const { role, knownMs } = machine.state;
  const agreedMs = Math.max(Math.min(moment.nowMs, answer.nowMs), knownMs, answer.knownMs);
  if (role !== "server" || Math.abs(agreedMs - moment.nowMs) < CLOCK_TOLERANCE_MS) return pause(machine, moment);
  return pause(machine, moment, [{ do: "set-clock", nowMs: agreedMs }]);
}

/** Machines renew at different times of the day. */
function renewMs({ nowMs, roll }: Moment): number {
  return nowMs + DAY_MS * (0.75 + roll / 2);
}
