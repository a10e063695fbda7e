import { expect, it } from "vitest";
import { checkNoQuorum, doubtsAbout } from "./recover.ts";

const membersAt = (...revisions: readonly (number | undefined)[]) =>
  revisions.map((revision, i) => ({ name: `m${i + 1}`, revision, hasQuorum: false }));

it("refuses a recovery while another member has a quorum", () => {
  const members = membersAt(5, 9, 9).map((one) => ({ ...one, hasQuorum: one.name !== "m1" }));
  expect(() => checkNoQuorum(members, "m1")).toThrow("etcd has a quorum on m2, m3");
  expect(() => checkNoQuorum(members.slice(0, 2), "m2")).not.toThrow();
});

it.each([
  [[5, undefined, undefined], []],
  [[5, 5, undefined, undefined, undefined], []],
  [[5, 6, undefined, undefined, undefined], [/m1 lacks writes.*m2/]],
  [[undefined, 6, undefined], [/m1 does not answer.*m2/]],
  [[5, 5, undefined], [/osctl cluster bootstrap/]],
])("has doubts about m1 with the revisions %j: %j", (revisions, doubts) => {
  expect(doubtsAbout(membersAt(...revisions), "m1")).toEqual(doubts.map((one) => expect.stringMatching(one)));
});
