import { expect, it } from "vitest";
import { countMissing, describeNeeded } from "./needed.ts";

it("describes the files from the second of the limit up to the newest one", () => {
  expect(describeNeeded([9_999, 10_000, 12_700], 10_500)).toEqual({ files: 2, fromMs: 10_000, untilMs: 12_000 });
  expect(describeNeeded([9_999], 10_500)).toEqual({ files: 0, fromMs: 10_000, untilMs: 10_000 });
});

it.each([
  ["nothing has changed", [10_000, 12_700], 0],
  ["another file was written in the last second", [10_000, 12_700, 12_900], 0],
  ["older and newer files are there instead", [9_999, 12_700, 13_000], 1],
  ["the volume is empty", [], 2],
])("counts the missing files if %s", (_, writtenMs, missing) => {
  expect(countMissing(writtenMs, { files: 2, fromMs: 10_000, untilMs: 12_000 })).toBe(missing);
});
