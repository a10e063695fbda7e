import { expect, it } from "vitest";
import { compareDigests, Digests } from "./digests.ts";

it("keeps the digests of the latest entries", () => {
  const digests = new Digests();
  for (let index = 1; index <= 20_000; index++) digests.note(index, index, 0xabc);
  expect(digests.at(20_000)).toBe("00000abc00004e20");
  expect(digests.at(1)).toBeUndefined();
  expect(digests.at(20_001)).toBeUndefined();
});

const VOTERS = [1n, 2n, 3n];

it.each<[string, [bigint, string][], ReturnType<typeof compareDigests>]>([
  [
    "all agree",
    [
      [1n, "a"],
      [2n, "a"],
      [3n, "a"],
    ],
    { type: "agreed" },
  ],
  [
    "one differs",
    [
      [1n, "a"],
      [2n, "b"],
      [3n, "a"],
    ],
    { type: "wrong", members: [2n] },
  ],
  [
    "the leader itself differs",
    [
      [1n, "b"],
      [2n, "a"],
      [3n, "a"],
    ],
    { type: "wrong", members: [1n] },
  ],
  [
    "a learner differs",
    [
      [1n, "a"],
      [2n, "a"],
      [9n, "b"],
    ],
    { type: "wrong", members: [9n] },
  ],
  [
    "two of three answer and differ",
    [
      [1n, "a"],
      [2n, "b"],
    ],
    { type: "split" },
  ],
  [
    "everybody has something else",
    [
      [1n, "a"],
      [2n, "b"],
      [3n, "c"],
    ],
    { type: "split" },
  ],
  ["nobody else answers", [[1n, "a"]], { type: "agreed" }],
])("%s", (_title, digests, want) => expect(compareDigests(new Map(digests), VOTERS)).toEqual(want));
