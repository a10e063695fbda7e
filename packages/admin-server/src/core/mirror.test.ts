import { expect, it } from "vitest";
import { mirrorWith } from "../testing/mirror.ts";
import { assessMirror } from "./mirror.ts";

it.each([
  [mirrorWith("current", "current"), []],
  [mirrorWith("missing", "current"), [/^problem: the disk with serial number S4X1 has failed .* osctl disks replace$/]],
  [mirrorWith("current", "missing", { unconfirmed: "first" }), [/S4X2 has failed .* started with older data$/]],
  [mirrorWith("current", "missing", { leftOut: ["/dev/sdb"] }), [/\/dev\/sdb is left out .* osctl disks keep$/]],
  [mirrorWith("current", "current", { leftOut: ["/dev/sdc"] }), []],
  [mirrorWith("copying", "current"), [/^notice: the system is being copied to .* S4X1/]],
])("judges the mirror %#", (mirror, want) => {
  expect(assessMirror(mirror).map(({ severity, message }) => `${severity}: ${message}`)).toEqual(
    want.map((pattern) => expect.stringMatching(pattern)),
  );
});

it("reports a boot partition only if the rest of its disk works", () => {
  const mirror = mirrorWith("missing", "current");
  const halves = mirror.halves.map((half) => ({ ...half, espProblem: "EROFS" }));
  expect(assessMirror({ ...mirror, halves }).map(({ type }) => type)).toEqual(["RaidDegraded", "BootPartitionFailing"]);
});
