import type { Ca, CaKey } from "../ca.ts";
import { type Address, FIRST_TOKEN, type Token } from "../token.ts";
import type { Effect, Machine, Moment, State, Step } from "./model.ts";
import { lacksKey } from "./state.ts";
import { storeWork } from "./store-work.ts";

const SECOND_MS = 1_000;
const HOUR_MS = 3_600_000;
const RETRY_MIN_MS = 5 * SECOND_MS;
const RETRY_MAX_MS = 10 * 60 * SECOND_MS;

/** Begins the next work of an idle machine. Everything follows from state, records and time, so that a crash at any moment only repeats work. */
export function plan(machine: Machine, moment: Moment, effects: readonly Effect[] = []): Step {
  if (machine.work !== undefined) return { machine, effects };
  const next = machine.state.isRemoved ? undefined : workOf(machine, moment);
  if (next === undefined) return { machine, effects: [...effects, { do: "wait", ms: alarmMs(machine.state, moment) }] };
  const { do: work } = next;
  const asked = machine.asked + (work === "ask" ? 1 : 0);
  return { machine: { ...machine, work, op: next.op, asked }, effects: [...effects, next] };
}

/** Waits after a failure, longer after each. */
export function pause(machine: Machine, moment: Moment, effects: readonly Effect[] = [], maxMs = RETRY_MAX_MS): Step {
  const ms = Math.min(maxMs, RETRY_MIN_MS * 2 ** Math.min(machine.failures, 20)) * (0.5 + moment.roll / 2);
  const op = machine.op + 1;
  const resting: Machine = { ...machine, work: "pause", op, failures: machine.failures + 1 };
  return { machine: resting, effects: [...effects, { do: "pause", op, ms: Math.ceil(ms) }] };
}

type Signer = Ca & CaKey;
type Work = Extract<Effect, { readonly do: "probe" | "ask" | "sign" | "make" | "commit" }>;

function workOf(machine: Machine, { nowMs }: Moment): Work | undefined {
  const { state, view, original } = machine;
  const former = original ?? formerAddress(machine);
  if (former !== undefined) return { do: "probe", op: machine.op + 1, address: former };
  const isDue = needsCertificate(machine, nowMs);
  const signer = signerOf(state);
  if (isDue && signer !== undefined) return { do: "sign", op: machine.op + 1, ca: signer };
  const mustAsk = isDue || machine.isAway || lacksKey(state, view) || isForeign(state, newToken(machine));
  const request = mustAsk ? ask(machine) : undefined;
  const write = changeOf(machine, signer, nowMs);
  // After a failure the other kind of work comes first: neither etcd nor a server that refuses may stop everything.
  return machine.failures % 2 === 0 ? (write ?? request) : (request ?? write);
}

/** Returns the other address that this key had last, until it is probed. A key keeps its address while it answers there, so a clone cannot take it. */
function formerAddress({ state, settings: { address }, view, vacated }: Machine): Address | undefined {
  const recorded = view?.seen.get(state.id)?.address;
  const host = recorded?.host ?? state.own?.hosts[0];
  if (host === undefined || address.host === "" || host === address.host || host === vacated) return undefined;
  return recorded ?? { ...address, host };
}

/** Returns what has to change in etcd. */
function changeOf(machine: Machine, signer: Signer | undefined, nowMs: number): Work | undefined {
  const { state, view, floor } = machine;
  if (view === undefined || view.revision < floor) return undefined;
  const op = machine.op + 1;
  const transaction = storeWork(machine, nowMs);
  if (transaction !== undefined) return { do: "commit", op, transaction };
  const { rotation } = view.caBundle ?? {};
  const isMaker = rotation?.phase === "making" && state.role === "server" && state.made === undefined;
  if (!isMaker || !view.keys.has(state.id)) return undefined;
  const before = rotation.isCompromised
    ? view.caBundle?.trusted.find(({ id }) => id === view.caBundle?.issuing)
    : signer;
  return before === undefined ? undefined : { do: "make", op, before };
}

function ask(machine: Machine): Work | undefined {
  const { state, settings, asked } = machine;
  const op = machine.op + 1;
  const token = newToken(machine);
  const known = [...(machine.hints ?? []), ...(token?.servers ?? []), ...state.servers];
  const servers = known.filter(({ host, port }) => host !== settings.address.host || port !== settings.address.port);
  const server = servers[asked % Math.max(1, servers.length)];
  if (server === undefined) return undefined;
  const trusted = state.caBundle?.trusted ?? [];
  return { do: "ask", op, server, trusted, token };
}

/** Returns the token of the settings, unless the machine has joined with it. */
export function newToken({ state, settings: { token } }: Pick<Machine, "state" | "settings">): Token | undefined {
  return token === undefined || token.id === FIRST_TOKEN || token.id === state.joinedBy ? undefined : token;
}

/** Reports whether a token leads to a cluster whose CA the machine does not know: another one, or its own after a compromise. */
function isForeign({ caBundle }: State, token: Token | undefined): boolean {
  return token !== undefined && caBundle?.trusted.some(({ id }) => id === token.ca) !== true;
}

function needsCertificate({ state, settings }: Machine, nowMs: number): boolean {
  const { own, caBundle } = state;
  if (caBundle === undefined) return false;
  if (own === undefined || own.issuer !== caBundle.issuing || own.hosts.join() !== settings.hosts.join()) return true;
  return nowMs < own.fromMs || nowMs >= Math.min(own.renewMs, own.untilMs);
}

/** Returns the CA with which a server signs, if it has the key. */
function signerOf({ role, caBundle, caKeys }: State): Signer | undefined {
  const ca = caBundle?.trusted.find(({ id }) => id === caBundle.issuing);
  const key = caKeys.find(({ id }) => id === ca?.id);
  return role === "server" && ca !== undefined && key !== undefined ? { ...ca, ...key } : undefined;
}

/** The clock may jump, so a machine looks at it each hour. */
function alarmMs({ own }: State, { nowMs }: Moment): number {
  const dueMs = own === undefined ? HOUR_MS : Math.min(own.renewMs, own.untilMs) - nowMs;
  return Math.max(SECOND_MS, Math.min(HOUR_MS, dueMs));
}
