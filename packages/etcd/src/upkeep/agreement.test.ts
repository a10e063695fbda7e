import { setImmediate } from "node:timers/promises";
import { type MemberId, silentLogger } from "@keelson/types";
import { expect, it, vi } from "vitest";
import type { Member } from "../member/member.ts";
import { encodePeerJson } from "../peers/peer-requests.ts";
import { Agreement } from "./agreement.ts";

function leaderOfThree(diskMs: number) {
  const members = [1n, 2n, 3n].map((id) => ({ id }));
  const transfers: PromiseWithResolvers<void>[] = [];
  const connected = new Set([2n, 3n]);
  const applied = { index: 5 };
  const answer = async (to: MemberId) => encodePeerJson({ ok: true, digest: "same", diskMs: Number(to) });
  const request = vi.fn<typeof answer>(answer);
  let nowMs = 0;
  const leader = {
    id: 1n,
    isLeader: true,
    diskMs,
    electionMs: 1_000,
    nowMs: () => nowMs,
    logger: silentLogger,
    peerGate: { list: () => [] },
    view: {
      applied,
      digests: { at: () => "same" },
      members: { list: () => members, voters: () => members },
      alarms: { isCorrupt: () => false },
    },
    transport: { request, connectedForMs: (id: MemberId) => (connected.has(id) ? 1 : undefined) },
    transferLeadership: () => transfers[transfers.push(Promise.withResolvers()) - 1]?.promise,
  };
  const agreement = new Agreement(leader as unknown as Member);
  /** Checks once a second, with `writes` new entries before each check. Returns the number of requests to peers. */
  const run = async (seconds: number, writes = 0) => {
    request.mockClear();
    for (let i = 0; i < seconds; i++) {
      nowMs += 1_000;
      applied.index += writes;
      await Promise.race([agreement.check(), setImmediate()]);
    }
    return request.mock.calls.length;
  };
  return { transfers, connected, run };
}

it("starts no second transfer of the leadership until ten seconds after the first one has failed", async () => {
  const { transfers, run } = leaderOfThree(2_000);
  await run(3, 1);
  expect(transfers).toHaveLength(1);
  transfers[0]?.reject(new Error("timeout"));
  await run(9, 1);
  expect(transfers).toHaveLength(1);
  await run(3, 1);
  expect(transfers).toHaveLength(2);
});

it("compares an unchanged state every ten seconds, and at once after a write or when a member returns", async () => {
  const { connected, run } = leaderOfThree(1);
  expect(await run(11)).toBe(2);
  expect(await run(1)).toBe(2);
  expect(await run(4, 1)).toBe(6);
  connected.delete(3n);
  expect(await run(3)).toBe(1);
  connected.add(3n);
  expect(await run(1)).toBe(2);
});
