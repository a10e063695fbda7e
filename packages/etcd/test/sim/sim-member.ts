import type { KvStore } from "@keelson/storage";
import { SimJournaledDisk } from "@keelson/storage/sim";
import { type Prng, type SimClock, type SimClockView, SimDisk, type SimNetwork, type Trace } from "@keelson/testkit";
import type { Logger, MemberId } from "@keelson/types";
import type { Handshake } from "../../src/core/peer-record.ts";
import { DEFAULT_CONFIG, EtcdServer, memberIdOf, type ServerConfig } from "../../src/index.ts";
import type { Invariants } from "./sim-invariants.ts";
import { type Packet, SimTransport } from "./sim-transport.ts";

export const TOKEN = "sim";

export type Timing = Partial<Pick<ServerConfig, "heartbeatMs" | "electionMs" | "maxElectionMs">>;
/** The timing of `etcd --adaptive-timing`. */
export const ADAPTIVE_TIMING: Timing = { heartbeatMs: 250, electionMs: 1_250, maxElectionMs: 10_000 };

/** Breaks a member on purpose, to prove that the simulator detects the defect. */
export interface Sabotage {
  /** Wraps the disk, for example to forget fsyncs. */
  readonly store?: (store: KvStore, member: string) => KvStore;
  /** Changes the handshake received from a peer; `own` is the handshake that the member sends. */
  readonly handshake?: (handshake: Handshake, own: Handshake) => Handshake;
  /** Whether reads skip the ReadIndex round. */
  readonly readWithoutReadIndex?: boolean;
}

export interface SimMemberOptions {
  readonly name: string;
  readonly names: readonly string[];
  readonly clock: SimClock;
  readonly network: SimNetwork<MemberId, Packet>;
  readonly rng: Prng;
  readonly trace: Trace;
  readonly sabotage: Sabotage;
  readonly timing: Timing;
  readonly invariants: Invariants;
}

const urlOf = (name: string): string => `http://${name}:2380`;

/** A machine with a disk and one etcd member, which can crash and restart. */
export class SimMember {
  readonly id: MemberId;
  readonly name: string;
  /** The member's own disk. */
  readonly disk: SimJournaledDisk;
  /** The disk that is mounted instead of the member's own. */
  #strayDisk: SimJournaledDisk | undefined;
  readonly #options: SimMemberOptions;
  #server: EtcdServer | undefined;
  #transport: SimTransport | undefined;
  #view: SimClockView | undefined;
  #isOpening = false;
  #lives = 0;
  #death = Promise.withResolvers<void>();
  /** The error with which the member stopped itself. */
  failure: Error | undefined;

  constructor(options: SimMemberOptions) {
    this.#options = options;
    this.name = options.name;
    this.id = memberIdOf([urlOf(options.name)], TOKEN);
    this.disk = this.newDisk("disk");
  }

  /** Returns an empty disk for this machine. */
  newDisk(name: string): SimJournaledDisk {
    const rng = this.#options.rng.fork(name);
    return new SimJournaledDisk(new SimDisk({ rng, fsyncMaxMs: 4, stallChance: 0.002, stallMs: 300 }));
  }

  /** Whether another disk is mounted instead of the member's own. */
  get isAstray(): boolean {
    return this.#strayDisk !== undefined;
  }

  /** Cuts the power and boots the machine with another disk, or with its own again. */
  mount(disk: SimJournaledDisk | undefined): void {
    if (this.isUp) this.cutPower();
    this.#strayDisk = disk;
    this.#trace(disk === undefined ? "own disk mounted" : "other disk mounted", {});
  }

  get isUp(): boolean {
    return this.#isOpening || this.#server !== undefined;
  }

  /** The running server. */
  get server(): EtcdServer | undefined {
    return this.#server;
  }

  get view(): SimClockView | undefined {
    return this.#view;
  }

  /** Resolves when the running member stops or crashes. */
  get death(): Promise<void> {
    return this.#death.promise;
  }

  /** Starts the member on the mounted disk. Rejects if the member refuses that disk. */
  async start(): Promise<void> {
    const { name, names, clock, network, rng, sabotage, invariants } = this.#options;
    const life = ++this.#lives;
    const own = rng.fork(`life ${life}`);
    this.#death = Promise.withResolvers<void>();
    this.failure = undefined;
    const view = clock.view({ driftPpm: own.between(-200, 200), offsetMs: own.between(-500, 500) });
    this.#view = view;
    this.#isOpening = true;
    const store = await this.#mounted.open(view, own.below(4));
    this.#isOpening = false;
    const transport = new SimTransport({
      id: this.id,
      network,
      clock: view,
      life,
      onSend: (m) => invariants.sent(m),
      onHandshake: sabotage.handshake ?? ((handshake) => handshake),
    });
    const config: ServerConfig = {
      ...DEFAULT_CONFIG,
      ...this.#options.timing,
      name,
      advertiseClientUrls: [`http://${name}:2379`],
      advertisePeerUrls: [urlOf(name)],
      initialCluster: new Map(names.map((other) => [other, [urlOf(other)]])),
      initialClusterToken: TOKEN,
      // Small, so that logs are compacted and snapshots sent within a short run.
      snapshotCount: 40,
      snapshotCatchUpEntries: 10,
    };
    const server = new EtcdServer({
      config,
      clock: view,
      random: own.fork("server"),
      store: sabotage.store === undefined ? store : sabotage.store(store, name),
      transport,
      logger: this.#logger(),
      events: {
        onFailure: (error) => {
          if (this.#server !== server) return;
          this.#trace("failed", { error });
          this.failure = error;
          if (!this.isAstray) invariants.refused(error);
          this.#end();
        },
      },
    });
    this.#transport = transport;
    this.#server = server;
    this.#trace("start", { life });
    await server.start();
  }

  /** Cuts the machine's power. */
  cutPower(): void {
    this.#end();
    const report = this.#mounted.crash(this.#options.rng);
    this.#trace("power cut", { ...report });
  }

  /** Kills the process. Unsynced writes survive, because the kernel has them. */
  killProcess(): void {
    this.#end();
    this.#mounted.killProcess();
    this.#trace("killed", {});
  }

  get #mounted(): SimJournaledDisk {
    return this.#strayDisk ?? this.disk;
  }

  #end(): void {
    this.#isOpening = false;
    this.#server = undefined;
    this.#transport?.kill();
    this.#view?.[Symbol.dispose]();
    this.#death.resolve();
  }

  #trace(what: string, fields: Readonly<Record<string, unknown>>): void {
    this.#options.trace.add({ t: this.#options.clock.monotonicMs(), type: what, member: this.name, ...fields });
  }

  #logger(): Logger {
    const line = (msg: string, fields?: Readonly<Record<string, unknown>>) => this.#trace("log", { msg, ...fields });
    const logger: Logger = { debug() {}, info: line, warn: line, error: line, child: () => logger };
    return logger;
  }
}
