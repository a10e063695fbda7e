import fc from "fast-check";
import { expect, it } from "vitest";
import { changeLeaving, encodeLeaving, type Leaving, type MemberHealth, mayGoDown, parseLeaving } from "./quorum.ts";

const member = (id: string, isHealthy = true, isVoter = true): MemberHealth => ({ id, name: id, isHealthy, isVoter });
const leaving = (...ids: string[]): Leaving => new Map(ids.map((id) => [id, { holder: `h-${id}`, group: "" }]));
const view = (
  members: MemberHealth[],
  self: string | undefined,
  gone: Leaving = leaving(),
  unknownHolders: string[] = [],
) => ({
  members,
  self,
  leaving: gone,
  unknownHolders,
});
const three = [member("a"), member("b"), member("c")];

it.each([
  ["of three healthy members one may reboot", view(three, "a"), "yes"],
  [
    "a machine without a member may always reboot",
    view([member("a", false), member("b", false), member("c")], undefined),
    "yes",
  ],
  ["a learner may always reboot", view([...three.slice(0, 2), member("l", true, false)], "l"), "yes"],
  ["the only member may always reboot: it could never be updated otherwise", view([member("a")], "a"), "yes"],
  [
    "refuses while another member is unhealthy",
    view([member("a"), member("b", false), member("c")], "a"),
    "of 3 members 1 would be sure to stay, 2 must (b is not healthy)",
  ],
  [
    "refuses while another member holds a slot",
    view(three, "a", leaving("b")),
    "of 3 members 1 would be sure to stay, 2 must (b holds a slot)",
  ],
  ["ignores the member's own slot", view(three, "a", leaving("a")), "yes"],
  ["the unhealthy member itself may reboot", view([member("a", false), member("b"), member("c")], "a"), "yes"],
  [
    "counts an unknown holder as a member",
    view(three, "a", leaving(), ["x"]),
    "of 3 members 1 would be sure to stay, 2 must (holder x may be a member)",
  ],
  ["of five members two may be down", view([...three, member("d"), member("e")], "a", leaving("b")), "yes"],
  [
    "refuses when two of five members are down already",
    view([...three, member("d"), member("e", false)], "a", leaving("b")),
    "of 5 members 2 would be sure to stay, 3 must (e is not healthy, b holds a slot)",
  ],
  [
    "refuses in a cluster of two, and names the setting that allows it",
    view([member("a"), member("b")], "a"),
    "of 2 members 1 would be sure to stay, 2 must (locksmithd reboots it with LOCKSMITHD_ALLOW_QUORUM_LOSS=true, " +
      "updated with lock.may_lose_quorum)",
  ],
  [
    "with mayLoseQuorum one of two may reboot while the other is healthy",
    { ...view([member("a"), member("b")], "a"), mayLoseQuorum: true },
    "yes",
  ],
  [
    "with mayLoseQuorum refuses while the other of two is unhealthy",
    { ...view([member("a"), member("b", false)], "a"), mayLoseQuorum: true },
    "of 2 members 0 would be sure to stay, 2 must (b is not healthy)",
  ],
])("%s", (_title, state, want) => {
  const verdict = mayGoDown(state);
  expect(verdict.ok ? "yes" : verdict.reason.replace("etcd would lose its quorum: ", "")).toBe(want);
});

it("keeps the quorum for any sequence of permitted reboots", () => {
  const health = fc.array(fc.boolean(), { minLength: 3, maxLength: 7 });
  fc.assert(
    fc.property(health, fc.array(fc.nat(6)), (wells, order) => {
      const members = wells.map((isHealthy, i) => member(`m${i}`, isHealthy));
      const quorum = Math.floor(members.length / 2) + 1;
      const gone = new Set<string>();
      for (const index of order) {
        const self = members[index % members.length];
        if (self === undefined || gone.has(self.id) || !mayGoDown(view(members, self.id, leaving(...gone))).ok)
          continue;
        gone.add(self.id);
        expect(members.filter((m) => m.isHealthy && !gone.has(m.id)).length).toBeGreaterThanOrEqual(quorum);
      }
    }),
  );
});

it("lists leaving members by holder and group", () => {
  const one = changeLeaving(new Map(), { id: "h1", group: "" }, "m1");
  const two = changeLeaving(one, { id: "h1", group: "g" }, "m2");
  expect(encodeLeaving(two)).toBe('{"m1":{"holder":"h1","group":""},"m2":{"holder":"h1","group":"g"}}');
  expect(parseLeaving(encodeLeaving(two))).toEqual(two);
  expect(changeLeaving(two, { id: "h1", group: "g" }, "m2")).toBe(two);
  expect(changeLeaving(two, { id: "h2", group: "" }, undefined)).toBe(two);
  expect(encodeLeaving(changeLeaving(two, { id: "h1", group: "" }, undefined))).toBe(
    '{"m2":{"holder":"h1","group":"g"}}',
  );
  expect(() => parseLeaving("{")).toThrow("the list of leaving etcd members cannot be read");
});
