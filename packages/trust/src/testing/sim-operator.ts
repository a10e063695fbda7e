import type { Transaction } from "@keelson/coordination";
import type { Ca, CaKey } from "../core/ca.ts";
import { addToken, type Order, rotateCa } from "../core/commands.ts";
import { TrustError } from "../core/errors.ts";
import { liveKeys } from "../core/members.ts";
import { planRemoval } from "../core/removal.ts";
import type { Role } from "../core/roles.ts";
import { FIRST_TOKEN, type Token } from "../core/token.ts";
import type { SimCluster } from "./sim-cluster.ts";
import type { Battery, SimMachine } from "./sim-machine.ts";

const MINUTE_MS = 60_000;
const BATTERIES: readonly Battery[] = ["good", "good", "dead", "ahead"];

/** The person who admits and removes machines. */
export class SimOperator {
  readonly #cluster: SimCluster;
  readonly #ca: Ca & CaKey;
  #tokens = 0;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    this.#ca = cluster.signer.newCa();
  }

  /** Starts the first machine, and sends the CA until the machine has it. */
  async bootstrap(name: string): Promise<void> {
    const { clock } = this.#cluster;
    const machine = this.#cluster.add(name, this.#battery());
    machine.token = { id: FIRST_TOKEN, secret: "SECRET-0", ca: this.#ca.id, servers: [] };
    machine.powerOn();
    const firstAdmin = { id: this.#cluster.signer.newKey().id, name: "ann" };
    while (this.#cluster.view.keys.size === 0) {
      void machine.agent?.dispatch({ type: "bootstrapped", ca: this.#ca, firstAdmin });
      await clock.runAsync(clock.monotonicMs() + MINUTE_MS);
    }
  }

  /** Adds a machine. Sometimes somebody else has copied its token, and uses it at the same moment. */
  add(name: string, role: Role): void {
    const machine = this.#cluster.add(name, this.#battery());
    machine.token = this.token(role);
    machine.powerOn();
    if (!this.#cluster.rng.chance(0.3)) return;
    const attacker = this.#cluster.add(`${name}-copy`, "good");
    attacker.token = machine.token;
    attacker.powerOn();
  }

  /** Replaces the disk of a machine. */
  reinstall(old: SimMachine, role: Role): void {
    const token = this.token(role, old.name);
    if (token === undefined) return;
    old.powerOff();
    this.#cluster.machines.splice(this.#cluster.machines.indexOf(old), 1);
    const machine = this.#cluster.add(old.name, this.#battery());
    machine.token = token;
    machine.powerOn();
  }

  /** Makes a token for one machine; undefined while etcd has no quorum. */
  token(role: Role, name?: string): Token | undefined {
    const n = ++this.#tokens;
    const token = { id: n.toString(16).padStart(8, "0"), secret: `SECRET-${n}` };
    const { view } = this.#cluster;
    const servers = this.#cluster.machines.map(({ address }) => address);
    const ca = view.caBundle?.issuing ?? "";
    const endMs = this.#order().nowMs + 24 * 60 * MINUTE_MS;
    const hash = this.#cluster.hashOf({ ...token, ca, servers });
    const record = {
      version: 1,
      hash,
      role,
      endMs,
      uses: 1,
      by: "ann",
      ...(name === undefined ? {} : { name }),
    } as const;
    const isMade = this.#commit("token", (order) => addToken(view, token.id, record, order));
    return isMade ? { ...token, ca, servers } : undefined;
  }

  remove(name: string, isCompromised: boolean): void {
    const target = { type: "machine", name, isCompromised } as const;
    this.#commit("remove", (order) => planRemoval(this.#cluster.view, target, order).transaction);
  }

  rotateCa(): void {
    this.#commit("replace", (order) => rotateCa(this.#cluster.view, { ...order, isCompromised: false }));
  }

  #battery(): Battery {
    return this.#cluster.rng.pick(BATTERIES);
  }

  /** The operator's request is handled by a server, whose clock counts. */
  #order(): Order {
    const servers = liveKeys(this.#cluster.view).flatMap(([id, { role }]) => (role === "server" ? [id] : []));
    const server = this.#cluster.machines.find(
      ({ store, published }) => store.isConnected && published !== undefined && servers.includes(published.id),
    );
    return { by: "ann", nowMs: server?.wallMs ?? 0 };
  }

  #commit(what: string, make: (order: Order) => Transaction | undefined): boolean {
    if (!this.#cluster.hasQuorum) return false;
    try {
      const { conditions = [], writes = [] } = make(this.#order()) ?? {};
      this.#cluster.note(what);
      return this.#cluster.etcd.commit(conditions, writes).isCommitted;
    } catch (error) {
      if (error instanceof TrustError) return false;
      throw error;
    }
  }
}
