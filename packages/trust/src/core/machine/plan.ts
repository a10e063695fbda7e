import type { Authority, AuthorityKey } from "../authority.ts";
import { type Address, FIRST_TOKEN, type Token } from "../token.ts";
import { lacksKey } from "./memory.ts";
import type { Effect, Machine, Memory, Moment, Step } from "./model.ts";
import { storeWork } from "./store-work.ts";

const SECOND_MS = 1_000;
const HOUR_MS = 3_600_000;
const RETRY_MIN_MS = 5 * SECOND_MS;
const RETRY_MAX_MS = 10 * 60 * SECOND_MS;

/** Begins the next work of an idle machine. Everything follows from memory, records and time, so that a crash at any moment only repeats work. */
export function plan(machine: Machine, moment: Moment, effects: readonly Effect[] = []): Step {
  if (machine.work !== undefined) return { machine, effects };
  const next = machine.memory.isRemoved ? undefined : workOf(machine, moment);
  if (next === undefined)
    return { machine, effects: [...effects, { do: "wait", ms: alarmMs(machine.memory, moment) }] };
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

type Signer = Authority & AuthorityKey;
type Work = Extract<Effect, { readonly do: "probe" | "ask" | "sign" | "make" | "commit" }>;

function workOf(machine: Machine, { nowMs }: Moment): Work | undefined {
  const { memory, view, original } = machine;
  const former = original ?? formerAddress(machine);
  if (former !== undefined) return { do: "probe", op: machine.op + 1, address: former };
  const isDue = needsCertificate(machine, nowMs);
  const signer = signerOf(memory);
  if (isDue && signer !== undefined) return { do: "sign", op: machine.op + 1, authority: signer };
  const mustAsk = isDue || machine.isAway || lacksKey(memory, view) || isForeign(memory, newToken(machine));
  const request = mustAsk ? ask(machine) : undefined;
  const change = changeOf(machine, signer, nowMs);
  // After a failure the other kind of work comes first: neither etcd nor a voter that refuses may stop everything.
  return machine.failures % 2 === 0 ? (change ?? request) : (request ?? change);
}

/** Returns the other address that this key had last, until it is probed. A key keeps its address while it answers there, so a clone cannot take it. */
function formerAddress({ memory, settings: { address }, view, vacated }: Machine): Address | undefined {
  const recorded = view?.seen.get(memory.id)?.address;
  const host = recorded?.host ?? memory.own?.hosts[0];
  if (host === undefined || address.host === "" || host === address.host || host === vacated) return undefined;
  return recorded ?? { ...address, host };
}

/** Returns what has to change in etcd. */
function changeOf(machine: Machine, signer: Signer | undefined, nowMs: number): Work | undefined {
  const { memory, view, floor } = machine;
  if (view === undefined || view.revision < floor) return undefined;
  const op = machine.op + 1;
  const transaction = storeWork(machine, nowMs);
  if (transaction !== undefined) return { do: "commit", op, transaction };
  const { change } = view.authorities ?? {};
  const isMaker = change?.phase === "making" && memory.role === "voter" && memory.made === undefined;
  if (!isMaker || !view.keys.has(memory.id)) return undefined;
  const before = change.isStolen
    ? view.authorities?.trusted.find(({ id }) => id === view.authorities?.issuing)
    : signer;
  return before === undefined ? undefined : { do: "make", op, before };
}

function ask(machine: Machine): Work | undefined {
  const { memory, settings, asked } = machine;
  const op = machine.op + 1;
  const token = newToken(machine);
  const known = [...(machine.hints ?? []), ...(token?.servers ?? []), ...memory.servers];
  const servers = known.filter(({ host, port }) => host !== settings.address.host || port !== settings.address.port);
  const server = servers[asked % Math.max(1, servers.length)];
  if (server === undefined) return undefined;
  const trusted = memory.authorities?.trusted ?? [];
  return { do: "ask", op, server, trusted, ...(token === undefined ? {} : { token }) };
}

/** Returns the token of the settings, unless the machine has joined with it. */
export function newToken({ memory, settings: { token } }: Pick<Machine, "memory" | "settings">): Token | undefined {
  return token === undefined || token.id === FIRST_TOKEN || token.id === memory.joinedBy ? undefined : token;
}

/** Reports whether a token leads to a cluster whose authority the machine does not know: another one, or its own after a theft. */
function isForeign({ authorities }: Memory, token: Token | undefined): boolean {
  return token !== undefined && authorities?.trusted.some(({ id }) => id === token.authority) !== true;
}

function needsCertificate({ memory, settings }: Machine, nowMs: number): boolean {
  const { own, authorities } = memory;
  if (authorities === undefined) return false;
  if (own === undefined || own.issuer !== authorities.issuing || own.hosts.join() !== settings.hosts.join())
    return true;
  return nowMs < own.fromMs || nowMs >= Math.min(own.renewMs, own.untilMs);
}

/** Returns the authority with which a voter signs, if it has the key. */
function signerOf({ role, authorities, authorityKeys }: Memory): Signer | undefined {
  const authority = authorities?.trusted.find(({ id }) => id === authorities.issuing);
  const key = authorityKeys.find(({ id }) => id === authority?.id);
  return role === "voter" && authority !== undefined && key !== undefined ? { ...authority, ...key } : undefined;
}

/** The clock may jump, so a machine looks at it each hour. */
function alarmMs({ own }: Memory, { nowMs }: Moment): number {
  const dueMs = own === undefined ? HOUR_MS : Math.min(own.renewMs, own.untilMs) - nowMs;
  return Math.max(SECOND_MS, Math.min(HOUR_MS, dueMs));
}
