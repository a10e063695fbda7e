import { type MemoryEtcd, MemoryStore } from "@keelson/coordination/testing";
import type { Prng, SimClock, SimClockView } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import { TrustAgent, type TrustDeps, type TrustStore } from "../agent.ts";
import type { Answer } from "../core/answer.ts";
import type { Settings, State } from "../core/machine/model.ts";
import type { Address, Token } from "../core/token.ts";
import { answerRequest } from "../issuer.ts";
import type { Question } from "../ports.ts";
import { PRIVATE, type SimSigner } from "./sim-signer.ts";

const RESTART_MS = 3_000;
const NEVER = new Promise<never>(() => {});

/** The machine's clock when it is switched on: right, in 1970, or 400 days ahead until it is set. */
export type Battery = "good" | "dead" | "ahead";

/** Probabilities for each call of a port. */
export interface SimFaults {
  /** fleetd is killed before or after the call's work. */
  crash: number;
  /** A message to or from another machine is lost. */
  loss: number;
}

/** What a machine is connected to. */
export interface Surroundings {
  readonly clock: SimClock;
  readonly etcd: MemoryEtcd;
  readonly signer: SimSigner;
  /** Puts a defect between the machines and etcd, for the tests of the simulator itself. */
  readonly breakStore: (store: TrustStore) => TrustStore;
  hashOf(token: Token): string;
  /** Certificates, clocks or power have changed. */
  refresh(): void;
  deliver(caller: SimMachine, question: Question): Promise<Answer>;
}

/** A machine with a disk, a clock and a connection to etcd that depends on its certificate. */
export class SimMachine {
  readonly name: string;
  readonly address: Address;
  readonly store: MemoryStore;
  readonly faults: SimFaults = { crash: 0, loss: 0 };
  /** What is on the disk: the state, and what the listeners use. */
  saved: string | undefined;
  published: State | undefined;
  token: Token | undefined;
  agent: TrustAgent | undefined;
  isOn = false;
  readonly #cluster: Surroundings;
  readonly #rng: Prng;
  #battery: Battery;
  #clock: SimClockView;
  #life = 0;

  constructor(cluster: Surroundings, name: string, battery: Battery, rng: Prng) {
    this.#cluster = cluster;
    this.name = name;
    this.address = { host: name, port: 1 };
    this.#battery = battery;
    this.#rng = rng;
    this.#clock = cluster.clock.view();
    // Now and then an answer comes after the client's timeout: the write has an unknown outcome.
    const latencyMs = () => (rng.chance(this.faults.loss / 4) ? 5_001 + rng.below(5_000) : 1 + rng.below(200));
    this.store = new MemoryStore(cluster.etcd, { latencyMs });
  }

  get wallMs(): number {
    return this.#clock.wallMs();
  }

  powerOn(): void {
    if (this.isOn) return;
    this.isOn = true;
    const nowMs = this.#cluster.clock.wallMs();
    const offsetMs = { good: 0, dead: -nowMs, ahead: 400 * 86_400_000 }[this.#battery];
    this.#begin(offsetMs);
  }

  powerOff(): void {
    this.isOn = false;
    this.#end();
    this.#cluster.refresh();
  }

  /** Kills fleetd, which is started again. */
  crash(): void {
    if (!this.isOn) return;
    const offsetMs = this.wallMs - this.#cluster.clock.wallMs();
    this.#end();
    const life = this.#life;
    this.#cluster.clock.after(RESTART_MS, () => {
      if (this.isOn && life === this.#life) this.#begin(offsetMs);
    });
  }

  /** Handles a request of another machine. */
  async answer(caller: SimMachine, token: Token | undefined): Promise<Answer> {
    const state = this.agent?.machine.state;
    const certificateClient = caller.agent?.machine.state;
    if (state?.own === undefined || certificateClient === undefined) throw new Error("connection refused");
    const { store, signer, clock } = this.#deps(this.#life);
    const used = token === undefined ? {} : { token: { id: token.id, hash: this.#cluster.hashOf(token) } };
    const request = { key: certificateClient.id, isMachine: true, name: caller.name, ...used };
    const publicKey = certificateClient.key.replace(PRIVATE, "PUBLIC-");
    return await answerRequest({ store, signer, clock }, state, request, { publicKey, address: caller.name });
  }

  #begin(offsetMs: number): void {
    this.#clock = this.#cluster.clock.view({ offsetMs });
    const life = ++this.#life;
    const settings: Settings = { token: this.token, hosts: [this.name], address: this.address };
    void TrustAgent.start(this.#deps(life), this.name, settings).then((agent) => {
      if (life === this.#life) this.agent = agent;
      else void agent[Symbol.asyncDispose]();
    });
    this.#cluster.refresh();
  }

  #end(): void {
    this.#life++;
    this.#clock[Symbol.dispose]();
    void this.agent?.[Symbol.asyncDispose]();
    this.agent = undefined;
  }

  /** Ports for one life of fleetd. After its end no call returns. */
  #deps(life: number): TrustDeps {
    const cluster = this.#cluster;
    const { store } = this;
    const call = async <T>(work: () => T | Promise<T>): Promise<T> => {
      if (life === this.#life && this.#rng.chance(this.faults.crash)) this.crash();
      if (life !== this.#life) return await NEVER;
      const result = await work();
      if (life === this.#life && this.#rng.chance(this.faults.crash)) this.crash();
      return life === this.#life ? result : await NEVER;
    };
    return {
      clock: this.#clock,
      random: this.#rng,
      logger: silentLogger,
      signer: cluster.signer,
      store: cluster.breakStore({
        read: (ranges, signal) => call(() => this.store.read(ranges, signal)),
        commit: (conditions, writes, signal) => call(() => this.store.commit(conditions, writes, signal)),
        async *watch(prefix, revision, signal) {
          for await (const batch of store.watch(prefix, revision, signal)) yield await call(() => batch);
        },
      }),
      certificateClient: { ask: (question) => call(() => cluster.deliver(this, question)) },
      setClock: (nowMs) =>
        call(() => {
          this.#clock.jumpWall(nowMs - this.wallMs);
          if (this.#battery === "ahead") this.#battery = "good";
          cluster.refresh();
        }),
      disk: {
        load: () => call(() => (this.saved === undefined ? undefined : (JSON.parse(this.saved) as State))),
        save: (state) => call(() => void (this.saved = JSON.stringify(state))),
        publish: (state) =>
          call(() => {
            this.published = state;
            cluster.refresh();
          }),
      },
    };
  }
}
