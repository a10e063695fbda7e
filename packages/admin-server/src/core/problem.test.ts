import { NO_QUORUM } from "@keelson/fleet/internal";
import { expect, it } from "vitest";
import { assessCertificate, assessMembership, assessQuota } from "./problem.ts";

it.each([
  [undefined, "follower", []],
  [undefined, "no leader", [{ type: "NoQuorum" }]],
  [NO_QUORUM, undefined, [{ type: "NoQuorum" }]],
  [NO_QUORUM, "down", [{ type: "AgentDown", detail: "etcd" }]],
  ["it joins etcd", "down", [{ message: "it joins etcd", graceMs: 900_000 }]],
] as const)("names the cause and not its consequence: %s, %s", (waiting, etcd, want) => {
  expect(assessMembership({ waiting, etcd })).toMatchObject(want);
});

it("reports a certificate that is not being renewed", () => {
  const readState = (day: number) =>
    assessCertificate({ fromMs: 0, untilMs: 7 * 86_400_000 }, day * 86_400_000)[0]?.message.split(";")[0];
  expect([-1, 2, 5, 8].map(readState)).toEqual([
    "its certificate is not valid yet",
    undefined,
    "its certificate expires within three days",
    "its certificate has expired",
  ]);
});

it("reports etcd's quota before it is used up", () => {
  expect([0.8, 0.81].map((share) => assessQuota(share).length)).toEqual([0, 1]);
});
