import { CALM_LINK, Prng, runSim, SimClock, SimNetwork, Trace } from "@keelson/testkit";
import type { MemberId } from "@keelson/types";
import type { EtcdServer } from "../../src/index.ts";
import { Invariants } from "./sim-invariants.ts";
import { type Sabotage, SimMember, type Timing } from "./sim-member.ts";
import type { Packet } from "./sim-transport.ts";

const NAMES = ["a", "b", "c"];

/** Three members on a network and on disks without faults, in virtual time: a busy machine changes nothing. */
export class CalmCluster {
  readonly clock: SimClock;
  readonly network: SimNetwork<MemberId, Packet>;
  readonly members: readonly SimMember[];

  constructor(seed: number, sabotage: Sabotage = {}, clock = new SimClock(), timing: Timing = {}) {
    this.clock = clock;
    const rng = new Prng(seed);
    const network = new SimNetwork<MemberId, Packet>({ clock, rng: rng.fork("network"), link: CALM_LINK });
    this.network = network;
    const fail = (error: unknown) => {
      throw error;
    };
    const shared = { names: NAMES, clock, network, trace: new Trace(), sabotage, invariants: new Invariants(fail) };
    this.members = NAMES.map((name) => new SimMember({ ...shared, name, timing, rng: rng.fork(name) }));
    for (const member of this.members) void member.start(); // goes on as the clock does
  }

  get leader(): SimMember | undefined {
    return this.members.find((m) => m.server?.isStarted === true && m.server.member.isLeader);
  }

  /** Lets virtual time pass until `check` returns a value other than undefined and false, and returns it. */
  async until<T>(what: string, check: () => T | undefined | false, timeoutMs = 20_000): Promise<T> {
    let found: T | undefined | false;
    const until = () => {
      found = check();
      return found !== undefined && found !== false;
    };
    const untilMs = this.clock.monotonicMs() + timeoutMs;
    if ((await runSim(this.clock, { untilMs, until })) !== "until") throw new Error(`${what}: not in ${timeoutMs} ms`);
    return found as T;
  }

  /** Lets virtual time pass until a promise settles, and returns its value. */
  async settled<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const settle = () => {
      isSettled = true;
    };
    promise.then(settle, settle);
    await this.until("a response", () => isSettled);
    return await promise;
  }

  /** Lets `ms` of virtual time pass. */
  async pass(ms: number): Promise<void> {
    await runSim(this.clock, { untilMs: this.clock.monotonicMs() + ms });
  }

  /** Gives members no CPU time for `ms`. Their timers then run before the messages that have arrived, as in Node. */
  async pause(members: readonly SimMember[], ms: number): Promise<void> {
    for (const { id, view } of members) {
      view?.pause();
      this.network.pause(id);
    }
    await this.pass(ms);
    for (const { view } of members) view?.resume();
    await this.pass(1);
    for (const { id } of members) this.network.resume(id);
  }

  /** Waits until a member leads and all others follow it. */
  async elected(): Promise<{ leader: SimMember; followers: readonly SimMember[] }> {
    const leader = await this.until("a leader", () => {
      const { leader: found } = this;
      const running = this.members.filter((m) => m.isUp);
      return running.every((m) => m.server?.isStarted === true && m.server.member.leader === found?.id) && found;
    });
    return { leader, followers: this.members.filter((m) => m.isUp && m !== leader) };
  }
}

/** Returns the running server of a member. */
export function serverOf(member: SimMember | undefined): EtcdServer {
  if (member?.server === undefined) throw new Error(`member ${member?.name} does not run`);
  return member.server;
}
