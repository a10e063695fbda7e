import { expect, it } from "vitest";
import { parseCgroupMemory, parseMeminfo } from "./memory.ts";

it("reads the total and the available memory of the kernel", () => {
  const memory = parseMeminfo("MemTotal:  4000 kB\nMemFree:  10 kB\nMemAvailable:  100 kB\n");
  expect(memory).toEqual({ totalBytes: 4_096_000, availableBytes: 102_400 });
});

it("counts the cache of a cgroup as available", () => {
  const stat = "inactive_file 30\nactive_file 20\nslab_reclaimable 1\n";
  expect(["100\n", "max\n", ""].map((max) => parseCgroupMemory(max, "100\n", stat)?.availableBytes)).toEqual([
    51,
    undefined,
    undefined,
  ]);
});
