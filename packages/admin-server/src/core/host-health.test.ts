import { expect, it } from "vitest";
import { assessClock, assessMemory, assessRaid } from "./host-health.ts";

it.each([
  ["raid1 sdb1[1] sda1[0]", "[2/2] [UU]\n  [=>...]  check =  5.0%", /^$/],
  ["raid0 sdb1[1] sda1[0]", "512k chunks", /^$/],
  ["raid1 sdb1[1](W)(F) sda1[0]", "[2/1] [U_]", /^problem .*md127.*because sdb1 failed/],
  ["(auto-read-only) raid1 sda1[0]", "[2/1] [U_]", /^problem .*a disk is missing/],
  ["raid5 sdc[3] sdb[1] sda[0]", "[3/2] [UU_]\n  [=>...]  recovery =  5.0%", /^notice /],
])("judges the array %s", (members, state, expected) => {
  const mdstat = `Personalities : [raid1]\nmd127 : active ${members}\n      1046528 blocks super 1.2 ${state}\n\nunused devices: <none>\n`;
  expect(
    assessRaid(mdstat)
      .map(({ severity, message }) => `${severity} ${message}`)
      .join(),
  ).toMatch(expected);
});

it.each([
  [4_000, 100, 0, 1],
  [4_000, 300, 0, 0],
  [4_000, 300, 50, 1],
  [4_000, 2_000, 50, 0],
  [256_000, 4_000, 0, 0],
])("judges %d MB of memory with %d MB available and %d percent of stalls", (total, available, stalls, count) => {
  const memory = { totalBytes: total * 2 ** 20, availableBytes: available * 2 ** 20 };
  expect(assessMemory(memory, `some avg10=99.00\nfull avg10=${stalls}.00 avg60=0.00\n`)).toHaveLength(count);
});

it("blames only a clock that disagrees with all others", () => {
  const count = (...seconds: number[]) =>
    assessClock(
      seconds.map((one) => ({ name: "m2", aheadMs: 1_000 * one })),
      2,
    ).length;
  expect([count(-60, -61), count(60, 1), count(60), count()]).toEqual([1, 0, 0, 0]);
});
