import { MemoryEtcd } from "@keelson/coordination/testing";
import { type Prng, SimClock, type Trace } from "@keelson/testkit";
import type { Answer } from "../core/answer.ts";
import { linksTo } from "../core/ca.ts";
import type { KeyId } from "../core/ids.ts";
import { liveKeys } from "../core/members.ts";
import { isMachineRole } from "../core/roles.ts";
import type { Token } from "../core/token.ts";
import { TRUST_PREFIX, type TrustView, viewOf } from "../core/view.ts";
import type { Question } from "../ports.ts";
import { type Battery, SimMachine, type Surroundings } from "./sim-machine.ts";
import { PRIVATE, SimSigner } from "./sim-signer.ts";

const HOUR_MS = 3_600_000;
/** The server may be killed while it works. */
const TIMEOUT_MS = 30_000;

/**
 * Machines, and an etcd that works while a quorum of its members accept each other's certificates. What must hold at any time:
 * 1. A token admits one key.
 * 2. A revoked key gets no certificate, and reaches etcd for at most an hour.
 * 3. A machine's name belongs to one key.
 * 4. etcd has no private key, and no secret of a token.
 */
export class SimCluster implements Surroundings {
  /** In 2027, since clocks before December 2026 were never set. */
  readonly clock = new SimClock({ epochMs: Date.UTC(2027, 0, 1) });
  readonly etcd = new MemoryEtcd(this.clock);
  readonly signer = new SimSigner();
  readonly machines: SimMachine[] = [];
  readonly violations: string[] = [];
  /** Number of certificates that servers have issued to others. */
  issued = 0;
  readonly rng: Prng;
  readonly breakStore: Surroundings["breakStore"];
  readonly #trace: Trace;
  readonly #revokedAtMs = new Map<KeyId, number>();
  readonly #connectedAtMs = new Map<SimMachine, number>();
  #view: TrustView | undefined;

  constructor(rng: Prng, trace: Trace, breakStore: Surroundings["breakStore"] = (store) => store) {
    this.rng = rng;
    this.#trace = trace;
    this.breakStore = breakStore;
    this.etcd.onChange(() => this.#look());
    this.clock.every(HOUR_MS, () => this.refresh());
  }

  get view(): TrustView {
    this.#view ??= viewOf(this.etcd.read([{ prefix: TRUST_PREFIX }]));
    return this.#view;
  }

  add(name: string, battery: Battery): SimMachine {
    const machine = new SimMachine(this, name, battery, this.rng.fork(`${name}/${this.machines.length}`));
    this.machines.push(machine);
    return machine;
  }

  note(type: string, fields: Readonly<Record<string, unknown>> = {}): void {
    this.#trace.add({ t: this.clock.monotonicMs(), type, ...fields });
  }

  hashOf({ secret }: Token): string {
    return `h${secret.replace(/\D/g, "")}`.padEnd(43, "_");
  }

  /** Reports whether etcd has a quorum. */
  get hasQuorum(): boolean {
    return this.#quorum().length > 0;
  }

  /** Connects and disconnects machines and etcd, after a change of certificates, clocks or power. */
  refresh(): void {
    const quorum = this.#quorum();
    for (const machine of this.machines) {
      const isMember = quorum.includes(machine) || quorum.some((server) => trustEachOther(machine, server));
      const isConnected = machine.isOn && isMember;
      if (machine.store.isConnected !== isConnected) {
        machine.store.setConnected(isConnected);
        this.#connectedAtMs.set(machine, this.clock.monotonicMs());
        this.note("connection", { id: machine.name, isConnected });
      }
      const revokedAtMs = this.#revokedAtMs.get(machine.published?.id ?? "") ?? Number.POSITIVE_INFINITY;
      // A cluster that was off after the removal first has to read of it.
      const sinceMs = Math.max(revokedAtMs, this.#connectedAtMs.get(machine) ?? 0);
      if (isConnected && this.clock.monotonicMs() - sinceMs > HOUR_MS) {
        this.#violate(`${machine.name} reaches etcd with a revoked key`);
      }
    }
  }

  /** Carries a request to a server and the answer back. The caller checks the server as TLS would, without looking at dates. */
  async deliver(caller: SimMachine, { server, trusted, token }: Question): Promise<Answer> {
    const sentAtMs = this.clock.monotonicMs();
    await this.#travel(caller);
    const target = this.machines.findLast(({ address }) => address.host === server.host);
    if (target?.isOn !== true || target.published?.own === undefined) throw new Error("no answer");
    const { own, caBundle, role } = target.published;
    const links = linksTo(caBundle?.links ?? [], own.issuer);
    const proven = [own.issuer, ...links.map(({ from }) => from.id)];
    const isOfToken = token !== undefined && proven.includes(token.ca);
    if (role !== "server" || !(isOfToken || trusted.some(({ id }) => proven.includes(id)))) {
      throw new Error("this server does not belong to the cluster");
    }
    const timeout = this.clock.sleep(TIMEOUT_MS).then(() => Promise.reject(new Error("no answer in time")));
    const answer = await Promise.race([target.answer(caller, isOfToken ? token : undefined), timeout]);
    this.note("answer", {
      id: caller.name,
      from: target.name,
      kind: answer.kind,
      why: "message" in answer ? answer.message : "",
    });
    if (answer.kind === "certificate") {
      this.issued++;
      const id = answer.issued.certificate.slice(0, 43);
      if ((this.#revokedAtMs.get(id) ?? sentAtMs) < sentAtMs)
        this.#violate(`${caller.name} got a certificate for a revoked key`);
    }
    await this.#travel(caller);
    return answer;
  }

  async #travel({ faults }: SimMachine): Promise<void> {
    await this.clock.sleep(1 + this.rng.below(300));
    if (!this.rng.chance(faults.loss)) return;
    await this.clock.sleep(10_000);
    throw new Error("no answer in time");
  }

  /** Returns the members of etcd that accept each other, if they are a quorum. A server is a member once it has reported. */
  #quorum(): SimMachine[] {
    const { view } = this;
    const ids = liveKeys(view).flatMap(([id, { role }]) => (role === "server" && view.seen.has(id) ? [id] : []));
    const hasId = ({ published }: SimMachine) => published !== undefined && ids.includes(published.id);
    const isFirst = ({ published }: SimMachine) => ids.length === 0 && published?.role === "server";
    const members = this.machines.filter((machine) => hasId(machine) || isFirst(machine));
    const running = members.filter(({ isOn, published }) => isOn && published?.own !== undefined);
    const groups = running.map((one) => running.filter((other) => one === other || trustEachOther(one, other)));
    return groups.find((group) => group.length * 2 > Math.max(ids.length, 1)) ?? [];
  }

  /** Checks the records after each change. */
  #look(): void {
    this.#view = undefined;
    const { keys } = this.view;
    const byToken = [...keys.values()].map(({ by }) => by).filter((by) => by.startsWith("token "));
    if (new Set(byToken).size < byToken.length) this.#violate("a token has admitted two keys");
    const names = liveKeys(this.view).flatMap(([, { name, role }]) => (isMachineRole(role) ? [name] : []));
    if (new Set(names).size < names.length) this.#violate("two keys have the name of one machine");
    for (const { key, value } of this.etcd.read([{ prefix: "" }]).entries) {
      if (value.includes(PRIVATE) || value.includes("SECRET-")) this.#violate(`${key} has a secret`);
    }
    for (const [id, { revokedMs }] of keys) {
      if (revokedMs !== undefined && !this.#revokedAtMs.has(id)) this.#revokedAtMs.set(id, this.clock.monotonicMs());
    }
  }

  #violate(what: string): void {
    this.note("violation", { what });
    this.violations.push(what);
  }
}

/** Reports whether two machines accept each other's certificates, each by its own clock. */
function trustEachOther(a: SimMachine, b: SimMachine): boolean {
  return accepts(a, b) && accepts(b, a);
}

function accepts({ published: listener, wallMs }: SimMachine, { published: caller }: SimMachine): boolean {
  const own = caller?.own;
  if (listener?.caBundle === undefined || caller === undefined || own === undefined) return false;
  if (wallMs < own.fromMs || wallMs >= own.untilMs || listener.revoked.includes(caller.id)) return false;
  const proven = [own.issuer, ...linksTo(caller.caBundle?.links ?? [], own.issuer).map(({ from }) => from.id)];
  return listener.caBundle.trusted.some(({ id }) => proven.includes(id));
}
