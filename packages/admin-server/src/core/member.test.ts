import type { MemberId } from "@keelson/types";
import { expect, it } from "vitest";
import { type Member, type MemberFacts, planMember } from "./member.ts";

const urlOf = (n: number) => `https://10.0.0.${n}:2380`;
const member = (n: number, more: Partial<Member> = {}): Member => ({
  id: BigInt(n) as MemberId,
  name: `m${n}`,
  peerUrls: [urlOf(n)],
  isLearner: false,
  ...more,
});
const unstarted = (n: number) => member(n, { name: "", isLearner: true });
const joined = { kind: "joined", initialCluster: `m1=${urlOf(1)},m2=${urlOf(2)}`, hasVote: false } as const;
const voting = { ...joined, hasVote: true };

/** Plans for m2, in a cluster of m1 and some more members. */
const plan = (members: readonly Member[], more: Partial<MemberFacts> = {}) =>
  planMember({
    self: { name: "m2", url: urlOf(2) },
    start: undefined,
    members: [member(1), ...members],
    servers: [1, 2, 3].map((n) => ({ name: `m${n}`, url: urlOf(n) })),
    mayMove: true,
    ...more,
  });

it("joins as a learner, and finds each step again from the members and the disk", () => {
  expect(plan([])).toEqual({ do: "add" });
  expect(plan([unstarted(2)])).toEqual({ do: "save", start: joined });
  expect(plan([unstarted(2)], { start: joined })).toMatchObject({ do: "wait" });
  expect(plan([member(2, { isLearner: true })], { start: joined })).toEqual({ do: "promote", id: 2n });
  expect(plan([member(2)], { start: joined })).toEqual({ do: "save", start: voting });
  expect(plan([member(2)], { start: voting })).toBeUndefined();
});

it("waits for the learner of another server, and removes one that belongs to none", () => {
  expect(plan([unstarted(3)])).toEqual({ do: "wait", reason: "m3 joins etcd first" });
  expect(plan([unstarted(9)])).toEqual({ do: "remove", id: 9n });
});

it("removes the member of the disk that it replaces", () => {
  expect(plan([member(2)])).toEqual({ do: "remove", id: 2n });
});

it("begins again after the loss of its learner, but not after that of its vote", () => {
  expect(plan([], { start: joined })).toEqual({ do: "save", start: undefined });
  expect(plan([], { start: voting })).toMatchObject({ do: "wait", reason: expect.stringContaining("replace m2") });
});

it("announces another URL when its peers can call it", () => {
  const members = [member(2, { peerUrls: ["http://10.0.0.2:2380"] })];
  expect(plan(members, { start: voting })).toEqual({ do: "update", id: 2n, url: urlOf(2) });
  expect(plan(members, { start: voting, mayMove: false })).toBeUndefined();
});

it("frees its old URL while another member still has the new one", () => {
  const parked = "https://10.0.0.2:02380";
  const step = (own: string, other: string) =>
    plan([member(2, { peerUrls: [own] }), member(3, { peerUrls: [other] })], { start: voting });
  expect(step(urlOf(3), urlOf(2))).toEqual({ do: "update", id: 2n, url: parked });
  expect(step(parked, urlOf(2))).toBeUndefined();
  expect(step(parked, urlOf(3))).toEqual({ do: "update", id: 2n, url: urlOf(2) });
});
