import { expect, test } from "vitest";
import { isUnderPressure, measureDisk } from "./disk-pressure.ts";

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
