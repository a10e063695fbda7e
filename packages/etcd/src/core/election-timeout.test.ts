import { expect, it } from "vitest";
import { ElectionTimeout } from "./election-timeout.ts";

const LIMITS = { heartbeatMs: 250, electionMs: 1_250, maxElectionMs: 10_000 };

/** A member whose ticks are on time, unless the test moves `nowMs`. */
class Member {
  readonly timeout: ElectionTimeout;
  nowMs = 0;
  term = 1;
  hasLeader = true;

  constructor(limits: ConstructorParameters<typeof ElectionTimeout>[0] = LIMITS) {
    this.timeout = new ElectionTimeout(limits);
    this.run(250);
  }

  run(ms: number): number {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs; ) {
      this.nowMs += 250;
      this.timeout.tick(this.nowMs, this.term, this.hasLeader);
    }
    return this.timeout.ms;
  }

  hear(type: "MsgHeartbeat" | "MsgHeartbeatResp" | "MsgApp"): number {
    this.timeout.received({ type, from: 2n, term: this.term }, this.nowMs);
    return this.timeout.ms;
  }
}

it.each([
  [400, 1_250],
  [2_000, 6_000],
  [60_000, 10_000],
])("an own pause of %i ms gives a timeout of %i ms", (pauseMs, want) => {
  const member = new Member();
  member.nowMs += pauseMs;
  expect(member.run(250)).toBe(want);
});

it("stays fixed without an upper bound", () => {
  const member = new Member({ heartbeatMs: 250, electionMs: 1_250 });
  member.nowMs += 5_000;
  expect(member.run(250)).toBe(1_250);
});

it.each(["MsgHeartbeat", "MsgHeartbeatResp"] as const)("grows when a late %s arrives, and not before", (type) => {
  const member = new Member();
  member.hear(type);
  expect(member.run(2_250)).toBe(1_250);
  expect(member.hear(type)).toBe(6_000);
});

it.each<[string, (member: Member) => unknown]>([
  ["a new connection", (member) => member.timeout.connected(2n)],
  ["a new term", (member) => member.term++],
])("ignores a gap that ends with %s", (_title, change) => {
  const member = new Member();
  member.hear("MsgHeartbeat");
  member.run(5_000);
  change(member);
  expect(member.hear("MsgHeartbeat")).toBe(1_250);
});

it("ignores gaps between appends, which follow the writes of clients", () => {
  const member = new Member();
  member.hear("MsgApp");
  member.run(5_000);
  expect(member.hear("MsgApp")).toBe(1_250);
});

it("grows after an election without a winner, but not after a long wait for a quorum", () => {
  const member = new Member();
  member.hasLeader = false;
  expect(member.run(60_000)).toBe(1_250);
  member.term++;
  expect(member.run(1_500)).toBe(1_250);
  member.term++;
  expect(member.run(250)).toBe(1_875);
  member.hasLeader = true;
  member.run(250);
  member.term++;
  expect(member.run(250)).toBeLessThan(1_875);
});

it("shrinks by half in three calm minutes, down to the configured timeout", () => {
  const member = new Member();
  member.nowMs += 5_000;
  member.run(250);
  expect(member.run(180_000)).toBeCloseTo(5_000);
  expect(member.run(400_000)).toBe(1_250);
});
