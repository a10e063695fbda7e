import { mkdir, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import type { Footprint } from "../replicas/core/rollout/room.ts";
import { readFootprint } from "./footprint.ts";

const GROUP = "sys/fs/cgroup/a.slice/web@1.service";
const CONTROLLER = { [`${GROUP}/memory.current`]: "1000\n", [`${GROUP}/memory.stat`]: "inactive_file 400\n" };

it.for<[string, Record<string, string>, Footprint | undefined]>([
  ["without its cache", { ...CONTROLLER, [`${GROUP}/memory.peak`]: "1500\n" }, { usedBytes: 600, peakBytes: 1_100 }],
  ["with its swap", { ...CONTROLLER, [`${GROUP}/memory.swap.current`]: "50\n" }, { usedBytes: 600, peakBytes: 650 }],
  [
    "by its processes if the kernel has no memory controller",
    {
      [`${GROUP}/cgroup.procs`]: "7\n9\n",
      [`${GROUP}/container/cgroup.procs`]: "8\n",
      "proc/7/status": "VmHWM:\t 2 kB\nVmRSS:\t 1 kB\nVmSwap:\t 0 kB\n",
      "proc/8/status": "VmHWM:\t 20 kB\nVmRSS:\t 10 kB\nVmSwap:\t 3 kB\n",
    },
    { usedBytes: 11 * 1_024, peakBytes: 25 * 1_024 },
  ],
  ["not at all once it has stopped", {}, undefined],
  ["not at all in the group of fleetd", { ...CONTROLLER, "proc/7/cgroup": "0::/a.slice/fleetd.service\n" }, undefined],
])("measures a replica %s", async ([, files, expected]) => {
  await using root = await tempDir("footprint");
  for (const [name, text] of Object.entries({ "proc/7/cgroup": "0::/a.slice/web@1.service/container\n", ...files })) {
    await mkdir(dirname(root.join(name)), { recursive: true });
    await writeFile(root.join(name), text);
  }
  expect(readFootprint("web@1.service", 7, root.path)).toEqual(expected);
});
