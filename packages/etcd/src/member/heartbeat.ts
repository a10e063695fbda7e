import type { Clock, Logger } from "@keelson/types";
import type { ServerConfig } from "../config.ts";
import type { ElectionTimeout } from "../core/election-timeout.ts";
import type { LeaseClock } from "../core/lease-clock.ts";
import type { PeerGate } from "../peers/peer-gate.ts";
import type { PeerTransport } from "../transport/port.ts";
import type { Leadership } from "./leadership.ts";
import { expireLeases } from "./lease-expiry.ts";
import type { LinearReads } from "./linear-reads.ts";
import type { MemberEvents } from "./member-events.ts";
import type { Proposals } from "./proposals.ts";
import type { RaftDriver } from "./raft-driver.ts";
import { electionTicks } from "./raft-node.ts";
import type { Replica } from "./replica.ts";
import { V2Expiry } from "./v2-expiry.ts";

/** Leases age for this many heartbeat intervals after a quorum has answered the leader, and for at least `CONTACT_MIN_MS`. */
const CONTACT_HEARTBEATS = 3;
const CONTACT_MIN_MS = 300;
/** Minimum time between two warnings about late heartbeats. The metric counts all of them. */
const WARNING_MS = 10_000;

interface Deps {
  readonly config: ServerConfig;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly events: MemberEvents;
  readonly driver: RaftDriver;
  readonly electionTimeout: ElectionTimeout;
  readonly leadership: Leadership;
  readonly leaseClock: LeaseClock;
  readonly proposals: Proposals;
  readonly reads: LinearReads;
  readonly replica: Replica;
  readonly peerGate: PeerGate;
  readonly transport: PeerTransport;
  /** How long a request may take. */
  readonly timeoutMs: number;
}

/**
 * Does what depends on time, once in each heartbeat interval: Raft's ticks, timeouts of requests, expiry of leases, and periodic tasks. They share one
 * timer, because each wake-up of the process costs more than the work itself.
 */
export class Heartbeat implements Disposable {
  readonly #deps: Deps;
  readonly #v2Expiry: V2Expiry;
  /** Periodic tasks by their period in ticks. */
  readonly #tasks = new Map<number, Set<() => void>>();
  #timer: Disposable | undefined;
  #ticks = 0;
  #lastMs: number | undefined;
  #warnedMs = Number.NEGATIVE_INFINITY;
  #electionTicks: number;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#v2Expiry = new V2Expiry(deps.proposals, deps.clock, deps.timeoutMs);
    this.#electionTicks = electionTicks(deps.config.electionMs, deps.config);
  }

  start(): void {
    this.#timer = this.#deps.clock.every(this.#deps.config.heartbeatMs, () => this.#tick());
  }

  /** Runs `task` about every `periodMs`, as part of a tick. The first run may come sooner. A pause of the process counts as one tick. */
  every(periodMs: number, task: () => void): Disposable {
    const period = Math.max(1, Math.round(periodMs / this.#deps.config.heartbeatMs));
    const tasks = this.#tasks.get(period) ?? new Set();
    this.#tasks.set(period, tasks.add(task));
    return { [Symbol.dispose]: () => void tasks.delete(task) };
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
  }

  #tick(): void {
    const { config, clock, driver, electionTimeout, leadership, proposals, reads, replica, peerGate } = this.#deps;
    const now = clock.monotonicMs();
    const previousMs = this.#lastMs ?? now;
    this.#lastMs = now;
    if (leadership.isOwn) this.#checkPace(now, now - previousMs - 2 * config.heartbeatMs);
    // After a pause, timers run before the input that is waiting. So a request times out only when the input up to its deadline has been read.
    proposals.tick(previousMs);
    reads.expire(previousMs);
    peerGate.tick(now);
    this.#adaptElectionTimeout(now);
    this.#deps.transport.tick?.(config.heartbeatMs, electionTimeout.ms);
    driver.tick();
    // Without new entries, too, the applied state reaches the store soon.
    driver.call(() => void replica.store());
    if (replica.state.lessor.primary) driver.call(() => this.#expireLeases());
    if (leadership.isOwn) driver.call(() => this.#v2Expiry.tick(replica.state.v2, driver.node));
    this.#ticks++;
    for (const [period, tasks] of this.#tasks) if (this.#ticks % period === 0) for (const task of tasks) task();
  }

  #adaptElectionTimeout(nowMs: number): void {
    const { config, driver, electionTimeout, logger } = this.#deps;
    const { term, lead } = driver.node.basicStatus();
    electionTimeout.tick(nowMs, term, lead !== 0n);
    const ticks = electionTicks(electionTimeout.ms, config);
    if (ticks === this.#electionTicks) return;
    // Small changes are frequent on a slow machine.
    if (ticks >= 1.5 * this.#electionTicks) {
      logger.info("extended the election timeout because members are slow", {
        "election-timeout": `${ticks * config.heartbeatMs}ms`,
      });
    }
    this.#electionTicks = ticks;
    driver.call(() => driver.node.setElectionTick(ticks));
  }

  #checkPace(nowMs: number, exceededMs: number): void {
    if (exceededMs <= 0) return;
    const { config, events, logger } = this.#deps;
    events.onLateHeartbeat?.();
    if (nowMs - this.#warnedMs < WARNING_MS) return;
    this.#warnedMs = nowMs;
    logger.warn(
      "leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk",
      {
        "heartbeat-interval": `${config.heartbeatMs}ms`,
        "expected-duration": `${2 * config.heartbeatMs}ms`,
        "exceeded-duration": `${Math.round(exceededMs)}ms`,
      },
    );
  }

  #expireLeases(): void {
    const { config, clock, logger, driver, leadership, leaseClock, proposals, replica, timeoutMs } = this.#deps;
    const { node } = driver;
    const contactMs = leadership.checkQuorum(node.basicStatus().term, replica.state.confState.voters);
    const now = clock.monotonicMs();
    leaseClock.runUntil(now, contactMs + Math.max(CONTACT_MIN_MS, CONTACT_HEARTBEATS * config.heartbeatMs));
    const nowMs = () => leaseClock.read(clock.monotonicMs());
    expireLeases(replica.state.lessor, replica.term, { node, proposals, logger, nowMs, deadlineMs: now + timeoutMs });
  }
}
