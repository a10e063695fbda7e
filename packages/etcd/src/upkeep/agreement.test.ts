import { setImmediate } from "node:timers/promises";
import { type MemberId, silentLogger } from "@keelson/types";
import { expect, it } from "vitest";
import type { Member } from "../member/member.ts";
import { encodePeerJson } from "../peers/peer-requests.ts";
import { Agreement } from "./agreement.ts";

it("starts no second transfer of the leadership until the first one has failed", async () => {
  const members = [1n, 2n, 3n].map((id) => ({ id }));
  const transfers: PromiseWithResolvers<void>[] = [];
  const slowLeader = {
    id: 1n,
    isLeader: true,
    diskMs: 2_000,
    config: { electionMs: 1_000 },
    logger: silentLogger,
    peerGate: { list: () => [] },
    view: {
      applied: { index: 5 },
      digests: { at: () => "same" },
      members: { list: () => members, voters: () => members },
      alarms: { isCorrupt: () => false },
    },
    transport: { request: async (to: MemberId) => encodePeerJson({ ok: true, digest: "same", diskMs: Number(to) }) },
    transferLeadership: () => transfers[transfers.push(Promise.withResolvers()) - 1]?.promise,
  };
  const agreement = new Agreement(slowLeader as unknown as Member);
  const checkThreeTimes = async () => {
    for (let i = 0; i < 3; i++) await Promise.race([agreement.check(), setImmediate()]);
  };
  await checkThreeTimes();
  expect(transfers).toHaveLength(1);
  transfers[0]?.reject(new Error("timeout"));
  await checkThreeTimes();
  expect(transfers).toHaveLength(2);
});
