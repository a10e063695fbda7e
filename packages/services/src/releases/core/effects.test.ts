import { readContainerFacts } from "@keelson/service-records/core";
import { parseOptions } from "@keelson/unit";
import { expect, it } from "vitest";
import type { SimService } from "../../testing/sim-services.ts";
import { propose, TestCluster } from "../../testing/test-cluster.ts";
import { describeEffect, listDifferences } from "./effects.ts";

type Service = Partial<SimService>;
const VOLUME = { declared: [], mounts: { "/data": "data" } };

it.for<[effect: string | undefined, before: Service | undefined, change: Service]>([
  ["starts 3 replicas", undefined, {}],
  ["starts a replica on each machine", undefined, { isGlobal: true }],
  ["runs once", undefined, { isJob: true }],
  ["does not run now", undefined, { isJob: true, schedule: { cron: "0 3 * * *", zone: "UTC" } }],
  [undefined, {}, {}],
  ["no replica restarts", {}, { replicas: 4 }],
  ["no replica restarts, since it has none", { replicas: 0 }, { version: 2 }],
  ["restarts 1 replica without a pause", { replicas: 1 }, { version: 2 }],
  ["restarts 3 replicas in turn, while the others keep running", { surge: false }, { version: 2 }],
  ["PAUSES while its only replica restarts", { replicas: 1, surge: false }, { version: 2 }],
  [
    "PAUSES while its only replica restarts; calls through the proxy wait for up to 30 s",
    { replicas: 1, ...VOLUME },
    { version: 2 },
  ],
])("announces the effect: %s", ([effect, before, change]) => {
  const cluster = new TestCluster();
  if (before !== undefined) cluster.run(propose(before));
  expect(cluster.deploy(propose({ ...before, ...change })).changes.map((change) => describeEffect(change))).toEqual([
    effect,
  ]);
});

it("names the settings that differ, without their values", () => {
  const format = (value: string) => {
    const options = parseOptions(`[Unit]\nRequiresMountsFor=/${value}\n[Service]\nType=exec\nMemoryMax=${value}
ExecStartPre=/usr/lib/rkt/rt-prepare %N web:1 --user=1 --environment=KEY=${value} -- serve ${value}\n`);
    return { options, container: readContainerFacts(options) };
  };
  expect(listDifferences(format("1"), format("2"))).toEqual(["MemoryMax=", "--environment", "the command"]);
});
