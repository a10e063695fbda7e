import { expect, it } from "vitest";
import { explainEtcdProblem, NO_QUORUM } from "./problem.ts";

it.each([
  [undefined, "follower", undefined],
  [undefined, "no leader", NO_QUORUM],
  [NO_QUORUM, undefined, NO_QUORUM],
  [NO_QUORUM, "down", expect.stringContaining("its etcd member is down")],
  ["it has no address", "down", "it has no address"],
] as const)("names the cause and not its consequence: %s, %s", (waiting, member, want) => {
  expect(explainEtcdProblem(waiting, member)).toEqual(want);
});
