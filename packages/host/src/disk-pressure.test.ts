import { expect, test } from "vitest";
import { describeShortage, isUnderPressure, measureDisk } from "./disk-pressure.ts";

const GIB = 2 ** 30;

test.each([
  ["a small disk with a tenth free", 10, 1, 100, 50, false],
  ["a small disk with less than a tenth free", 10, 0.9, 100, 50, true],
  ["a large disk with 5 GiB free", 1000, 5, 100, 50, false],
  ["a large disk with less than 5 GiB free", 1000, 4.9, 100, 50, true],
  ["a disk with few free inodes", 10, 9, 100, 4, true],
  ["a file system that does not count inodes", 10, 9, 0, 0, false],
])("classifies %s", (_, total, free, totalInodes, freeInodes, expected) => {
  expect(isUnderPressure({ totalBytes: total * GIB, freeBytes: free * GIB, totalInodes, freeInodes })).toBe(expected);
});

test("measures the file system of a directory", async () => {
  const { totalBytes, freeBytes } = await measureDisk(import.meta.dirname);
  expect(totalBytes).toBeGreaterThan(freeBytes);
});

const createDisk = (freeBytes: number, freeInodes = 100) => ({
  totalBytes: 1e10,
  freeBytes,
  totalInodes: 100,
  freeInodes,
});

test("explains a shortage with the machine and the amounts", () => {
  expect(describeShortage("m1", createDisk(1.4e9), 0.5, 106e6)).toBeUndefined();
  expect(describeShortage("m1", createDisk(6e8), 0.5, 106e6)).toBe(
    "m1 needs 106 MB and must keep 500 MB, but has only 600 MB free",
  );
  expect(describeShortage("m1", createDisk(5e9, 4), 0.5, 1)).toBe("m1 is running out of inodes");
});
