import { MemoryEtcd } from "@keelson/coordination/testing";
import { SimClock } from "@keelson/testkit";
import { admit, type CertificateRequest } from "../admit.ts";
import { type Answer, grant, signerFor } from "../answer.ts";
import type { Ca, CaKey, Issued } from "../ca.ts";
import { addToken } from "../commands.ts";
import type { Effect, Machine, MachineEvent, WorkEvent } from "../machine/model.ts";
import { newState } from "../machine/state.ts";
import { startMachine, stepMachine } from "../machine/step.ts";
import { planRemoval, type Removal, type RemovalTarget } from "../removal.ts";
import type { Role } from "../roles.ts";
import { type Token, TRUST_PORT } from "../token.ts";
import { TRUST_PREFIX, type TrustView, viewOf } from "../view.ts";

export const DAY_MS = 86_400_000;
const NEW_YEAR_2027_MS = 1_798_761_600_000;
export const idOf = (name: string) => name.padEnd(43, "_");

/** Machines without delays and faults: all effects end at once. Keys and certificates are text that says what they are. */
export class LittleCluster {
  readonly clock = new SimClock({ epochMs: NEW_YEAR_2027_MS });
  readonly etcd = new MemoryEtcd(this.clock);
  readonly machines = new Map<string, Machine>();
  readonly log: string[] = [];
  readonly #resting = new Map<string, number>();
  #made = 0;

  get view(): TrustView {
    return viewOf(this.etcd.read([{ prefix: TRUST_PREFIX }]));
  }

  /** Starts a machine. Its address is its name. */
  start(name: string, token?: Token): void {
    const settings = { token, hosts: [name], address: { host: name, port: TRUST_PORT } };
    const state = this.machines.get(name)?.state ?? newState({ key: `PRIVATE ${name}`, id: idOf(name) }, name);
    this.machines.set(name, startMachine(state, settings));
    this.send(name, { type: "start" });
  }

  send(name: string, event: MachineEvent): void {
    const queue = [event];
    for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
      const machine = this.machines.get(name) as Machine;
      const step = stepMachine(machine, next, { nowMs: this.clock.wallMs(), roll: 0.5 });
      this.machines.set(name, step.machine);
      for (const effect of step.effects) {
        const result = this.#execute(name, effect);
        if (result !== undefined && "op" in effect) queue.push({ op: effect.op, ...result });
      }
    }
  }

  /** Lets machines read etcd, and wakes them, until nothing changes. */
  settle(...names: readonly string[]): void {
    const all = names.length === 0 ? [...this.machines.keys()] : names;
    for (let before = -1; before !== this.etcd.revision; ) {
      before = this.etcd.revision;
      for (const name of all) {
        const op = this.#resting.get(name);
        this.#resting.delete(name);
        if (op !== undefined) this.send(name, { type: "rested", op });
        this.send(name, { type: "view", view: this.view });
      }
    }
  }

  /** Lets days pass, with a tick each hour. */
  pass(days: number, ...names: readonly string[]): void {
    for (let hour = 0; hour < 24 * days; hour++) {
      this.clock.run(this.clock.monotonicMs() + DAY_MS / 24);
      for (const name of names) this.send(name, { type: "tick" });
      if (names.length > 0) this.settle(...names);
    }
  }

  /** Makes a token whose secret is its id. */
  token(id: string, role: Role, name?: string, uses = 1): Token {
    const nowMs = this.clock.wallMs();
    const record = { version: 1, hash: idOf(id), role, endMs: nowMs + DAY_MS / 24, uses, by: "ann" } as const;
    const { conditions, writes } = addToken(this.view, id, name === undefined ? record : { ...record, name }, {
      by: "ann",
      nowMs,
    });
    this.etcd.commit(conditions, writes);
    const servers = [...this.machines.keys()].map((host) => ({ host, port: TRUST_PORT }));
    return { id, secret: id, ca: this.view.caBundle?.issuing ?? "", servers };
  }

  /** Carries out a removal by ann, and returns what it has revoked. */
  remove(target: RemovalTarget): Removal {
    const plan = () => planRemoval(this.view, target, { by: "ann", key: idOf("ann"), nowMs: this.clock.wallMs() });
    const first = plan();
    for (let next = first.transaction; next !== undefined; next = target.type === "ca" ? undefined : plan().transaction)
      this.etcd.commit(next.conditions, next.writes);
    return first;
  }

  /** Handles a request at a server. */
  ask(server: string, request: CertificateRequest): Answer {
    const nowMs = this.clock.wallMs();
    const { state } = this.machines.get(server) as Machine;
    const issuer = { view: this.view, caKeys: state.caKeys };
    const signer = signerFor(issuer);
    if (signer === undefined) return { kind: "unavailable", message: "no key", nowMs, knownMs: state.knownMs };
    const admission = admit(issuer.view, request, nowMs);
    if ("refused" in admission) return { kind: "refused", code: admission.refused, message: admission.message };
    if (admission.transaction !== undefined) {
      const { conditions, writes } = admission.transaction;
      if (!this.etcd.commit(conditions, writes).isCommitted) throw new Error("conflict without a second writer");
    }
    return grant(issuer, admission.record, this.#issue(admission.record.name, signer), nowMs);
  }

  #execute(name: string, effect: Effect): WorkEvent | undefined {
    if (effect.do !== "wait") this.log.push(`${name} ${effect.do}`);
    switch (effect.do) {
      case "probe": {
        const { address } = effect;
        return { type: "probed", address, isTaken: address.host !== name && this.machines.has(address.host) };
      }
      case "ask": {
        const { token, server } = effect;
        if (!this.machines.has(server.host)) return { type: "failed", reason: "no answer" };
        const used = token === undefined ? {} : { token: { id: token.id, hash: idOf(token.secret) } };
        return { type: "answered", answer: this.ask(server.host, { key: idOf(name), isMachine: true, name, ...used }) };
      }
      case "sign":
        return { type: "signed", issued: this.#issue(name, effect.ca) };
      case "make": {
        const made = caOf(`ca${++this.#made + 1}`);
        const { id, certificate, key } = effect.before;
        const link = { from: { id, certificate }, to: made.id, certificate: "link" };
        return { type: "made", made: key === undefined ? made : { ...made, link } };
      }
      case "commit":
        return { type: "committed", ...this.etcd.commit(effect.transaction.conditions, effect.transaction.writes) };
      case "pause":
        this.#resting.set(name, effect.op);
        return undefined;
      case "wait":
      case "set-clock":
      case "publish":
        return undefined;
    }
  }

  #issue(name: string, { id }: Ca): Issued {
    const nowMs = this.clock.wallMs();
    return { certificate: `${name} by ${id}`, issuer: id, fromMs: nowMs - DAY_MS / 24, untilMs: nowMs + 7 * DAY_MS };
  }
}

export function caOf(name: string): Ca & CaKey {
  return { id: idOf(name), certificate: `CA ${name}`, key: `PRIVATE ${name}` };
}

/** Returns a cluster with one server m1, whose operator is ann. */
export function bootstrappedCluster(): LittleCluster {
  const cluster = new LittleCluster();
  const ca = caOf("ca1");
  cluster.start("m1", { id: "first", secret: "s", ca: ca.id, servers: [] });
  cluster.send("m1", { type: "bootstrapped", ca, firstAdmin: { id: idOf("ann"), name: "ann" } });
  cluster.settle();
  return cluster;
}

/** Adds machines with tokens of their own. */
export function addMachines(cluster: LittleCluster, role: "worker" | "server", ...names: readonly string[]): void {
  for (const [i, name] of names.entries()) {
    cluster.start(name, cluster.token(`${role === "server" ? "a" : "b"}${i}`.padEnd(8, "0"), role));
    cluster.settle();
  }
}
