import { expect, it } from "vitest";
import { compareUsage, findGroup, parseMachineMemory, parseNetwork, readActivity, readUsage } from "./control-group.ts";

const reading = (files: Record<string, string>) => (name: string) => files[name] ?? "";
const FILES = {
  "cpu.stat": "usage_usec 7000\nuser_usec 5000\n",
  "memory.current": "1000\n",
  "memory.max": "4096\n",
  "memory.peak": "1500\n",
  "memory.stat": "anon 300\nactive_file 1\ninactive_file 400\n",
};

it("counts memory as Docker does", () => {
  const usage = { cpuMs: 7, memoryBytes: 600, limitBytes: 4_096, cacheBytes: 400, peakBytes: 1_500 };
  expect(readUsage(reading(FILES))).toEqual(usage);
  expect(readUsage(reading({ ...FILES, "memory.max": "max\n" })).limitBytes).toBeUndefined();
  expect(readUsage(reading({ ...FILES, "memory.stat": "inactive_file 1200\n" })).memoryBytes).toBe(1_000);
});

it("has no figure, instead of 0, without the controller", () => {
  expect(readUsage(reading({ "cpu.stat": FILES["cpu.stat"] }))).toEqual({ cpuMs: 7 });
  const none = reading({});
  expect([readUsage(none), readActivity(none), parseNetwork(""), compareUsage(undefined, {})]).toEqual([
    {},
    {},
    {},
    {},
  ]);
  expect([parseMachineMemory(""), parseMachineMemory("MemTotal:     2 kB\n")]).toEqual([undefined, 2_048]);
});

it("adds up the disks and the interfaces", () => {
  const files = { "cgroup.controllers": "cpu io memory pids\n", "pids.current": "2\n" };
  expect(readActivity(reading(files))).toEqual({ pids: 2, readBytes: 0, writtenBytes: 0 });
  const stat = "8:0 rbytes=10 wbytes=20 rios=1 wios=2 dbytes=9\n8:16 rbytes=1 wbytes=2 rios=1 wios=1 dbytes=0\n";
  expect(readActivity(reading({ ...files, "io.stat": stat }))).toEqual({ pids: 2, readBytes: 11, writtenBytes: 22 });
  const devices = `Inter-|   Receive |  Transmit
    lo:     999       9    0    0    0     0          0         0      999       9    0    0    0     0       0          0
  eth0:    1526      17    0    0    0     0          0         0      292       4    0    0    0     0       0          0
  eth1:10000000      17    0    0    0     0          0         0        8       4    0    0    0     0       0          0
`;
  expect(parseNetwork(devices)).toEqual({ receivedBytes: 10_001_526, sentBytes: 300 });
});

it.each([
  [
    "1:cpu:/\n0::/system.slice/system-a\\x2db.slice/a-b@1.service\n",
    "/system.slice/system-a\\x2db.slice/a-b@1.service",
  ],
  ["0::/own.slice/a-b@1.service/init.scope\n", "/own.slice/a-b@1.service"],
  ["0::/system.slice/fleetd.service\n", undefined],
  ["", undefined],
])("finds the group of a unit in %j", (text, path) => {
  expect(findGroup(text, "a-b@1.service")).toBe(path);
});

it("finds a peak between two readings, and does not count it again", () => {
  const calm = { groupId: 1, cpuMs: 100, memoryBytes: 50, cacheBytes: 10, peakBytes: 70 };
  const after = { ...calm, cpuMs: 130, peakBytes: 510 };
  expect(compareUsage(calm, after)).toEqual({ cpuMs: 30, memoryBytes: 500 });
  expect(compareUsage(after, after)).toEqual({ cpuMs: 0, memoryBytes: 50 });
  // The cache has grown, or was dropped after it had grown.
  expect(compareUsage(calm, { ...after, cacheBytes: 460 }).memoryBytes).toBe(50);
  expect(compareUsage({ ...calm, cacheBytes: 460 }, after).memoryBytes).toBe(50);
});

it("counts a new group from its start", () => {
  expect(compareUsage({ groupId: 1, cpuMs: 100 }, { groupId: 2, cpuMs: 130 }).cpuMs).toBe(130);
});
