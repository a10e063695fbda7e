import { expect, it } from "vitest";
import { QuorumContact } from "./quorum-contact.ts";

const NEVER = Number.NEGATIVE_INFINITY;

it.each([
  [[1n], 900],
  [[1n, 2n], 100],
  [[1n, 2n, 3n], 300],
  [[1n, 2n, 3n, 4n, 5n], 100],
  [[1n, 4n, 5n], NEVER],
])("finds the last answer that completes a quorum of the voters %s", (voters, want) => {
  const contact = new QuorumContact();
  contact.received({ type: "MsgHeartbeatResp", from: 2n, term: 7 }, 100);
  contact.received({ type: "MsgAppResp", from: 3n, term: 7 }, 300);
  contact.received({ type: "MsgPreVote", from: 4n, term: 7 }, 400);
  contact.received({ type: "MsgHeartbeatResp", from: 5n, term: 6 }, 500);
  expect(contact.lastMs(1n, 7, voters, 900)).toBe(want);
});

it("does not count the answers of an earlier term", () => {
  const contact = new QuorumContact();
  contact.received({ type: "MsgHeartbeatResp", from: 2n, term: 7 }, 100);
  expect(contact.lastMs(1n, 8, [1n, 2n], 900)).toBe(NEVER);
  contact.received({ type: "MsgHeartbeatResp", from: 3n, term: 8 }, 200);
  expect(contact.lastMs(1n, 8, [1n, 2n], 900)).toBe(NEVER);
});
