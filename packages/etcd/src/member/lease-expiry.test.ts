import { setImmediate } from "node:timers/promises";
import { fromBinary } from "@bufbuild/protobuf";
import { type InternalRaftRequest, InternalRaftRequestSchema } from "@keelson/proto";
import type { RawNode } from "@keelson/raft";
import { Prng } from "@keelson/testkit";
import type { Logger } from "@keelson/types";
import { expect, it } from "vitest";
import { EtcdError } from "../core/errors.ts";
import { Lessor } from "../core/lessor.ts";
import { expireLeases } from "./lease-expiry.ts";
import { Proposals } from "./proposals.ts";

/** A leader whose log only collects what is proposed. */
class Leader {
  readonly lessor = new Lessor();
  readonly proposals = new Proposals(1n, new Prng(1));
  messages = 0;
  log: InternalRaftRequest[] = [];

  constructor(leases: readonly number[]) {
    this.lessor.promote(0, 0);
    for (const [i, keys] of leases.entries()) {
      const id = BigInt(i + 1);
      this.lessor.grant({ id, ttlS: 1, remainingS: 0 }, 0);
      for (let k = 0; k < keys; k++) this.lessor.attach(`${i}/${k}`, id);
    }
  }

  tick(nowMs: number): void {
    const node = {
      basicStatus: () => ({ raftState: "StateLeader", term: 1 }),
      proposeMany: (data: readonly Uint8Array[]) => {
        this.messages++;
        for (const bytes of data) this.log.push(fromBinary(InternalRaftRequestSchema, bytes));
        return "ok";
      },
    } as unknown as RawNode;
    const logger = { debug: () => undefined } as unknown as Logger;
    const times = { nowMs: () => nowMs, deadlineMs: nowMs + 1_000 };
    expireLeases(this.lessor, 1, { node, proposals: this.proposals, logger, ...times });
  }

  /** Applies what is in the log. Returns how many keys that took away. */
  apply(): number {
    const keys = this.log.map(({ leaseRevoke }) => this.lessor.revoke(leaseRevoke?.ID ?? 0n)?.length ?? 0);
    this.log = [];
    return keys.reduce((sum, n) => sum + n, 0);
  }

  /** Applies what is in the log while the cluster has an alarm that forbids it. */
  async refuse(): Promise<void> {
    for (const { header } of this.log.splice(0)) {
      this.proposals.finish(header?.ID ?? 0n, { error: new EtcdError("ERR_CORRUPT") });
    }
    await setImmediate();
  }
}

it("revokes 1,000 leases that expire together in each heartbeat, with one message", () => {
  const leader = new Leader(Array.from({ length: 3_000 }, () => 1));
  let ticks = 0;
  for (; leader.lessor.size > 0 && ticks < 100; ticks++) {
    leader.tick(2_000 + ticks * 100);
    expect(leader.apply()).toBeLessThanOrEqual(1_000);
  }
  expect(ticks).toBe(3);
  expect(leader.messages).toBe(3);
});

it("starts no further revocations until earlier ones are applied", () => {
  const leader = new Leader(Array.from({ length: 2_500 }, () => 0));
  leader.tick(2_000);
  const { length } = leader.log;
  expect(length).toBe(2_000);
  leader.tick(2_100);
  expect(leader.log).toHaveLength(length);
  leader.apply();
  leader.tick(2_200);
  expect(leader.log).toHaveLength(500);
});

it("revokes a lease with very many keys separately", () => {
  const leader = new Leader([5, 3_000, 5]);
  const batches: number[] = [];
  for (let nowMs = 2_000; leader.lessor.size > 0 && nowMs < 10_000; nowMs += 100) {
    leader.tick(nowMs);
    batches.push(leader.apply());
  }
  expect(batches).toContain(3_000);
});

it("revokes an expired lease again if the revocation was refused", async () => {
  const leader = new Leader([2]);
  leader.tick(2_000);
  expect(leader.log).toHaveLength(1);
  await leader.refuse();
  leader.tick(4_000);
  expect(leader.apply()).toBe(2);
});
