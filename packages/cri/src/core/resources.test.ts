import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { LinuxContainerResourcesSchema } from "@keelson/proto/cri";
import { expect, it } from "vitest";
import { mergeResources, resourceSettings } from "./resources.ts";

const limits = (fields: MessageInitShape<typeof LinuxContainerResourcesSchema>) =>
  create(LinuxContainerResourcesSchema, fields);
const ofKubelet = limits({
  cpuShares: 102n,
  cpuQuota: 25_000n,
  cpuPeriod: 100_000n,
  memoryLimitInBytes: 1000n,
  memorySwapLimitInBytes: 1000n,
  unified: { "memory.oom.group": "1", "memory.high": "max" },
});

it("converts kubelet's limits to settings of systemd", () => {
  expect(Object.fromEntries(resourceSettings(ofKubelet))).toEqual({
    CPUWeight: "4",
    CPUQuota: "25%",
    CPUQuotaPeriodSec: "100000us",
    MemoryMax: "1000",
    MemorySwapMax: "0",
    MemoryHigh: "infinity",
  });
  expect(resourceSettings(limits({}))).toEqual([]);
  expect(() => resourceSettings(limits({ unified: { "io.max": "1" } }))).toThrow("io.max");
});

it("keeps the limits that an update does not name, and lifts those of -1", () => {
  const merged = mergeResources(ofKubelet, limits({ cpusetCpus: "0-1", cpuQuota: -1n }));
  expect(Object.fromEntries(resourceSettings(merged))).toMatchObject({
    AllowedCPUs: "0-1",
    CPUQuota: "",
    MemoryMax: "1000",
  });
});
