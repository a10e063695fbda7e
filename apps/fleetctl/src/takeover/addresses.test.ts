import { expect, it } from "vitest";
import { checkAddresses } from "./addresses.ts";
import type { Computer } from "./computer.ts";
import { Findings } from "./findings.ts";
import type { Site } from "./site.ts";

const TARGET = { name: "m1", run: async () => "2: eth0    inet 10.0.0.11/24 scope global eth0" } as unknown as Computer;

it.for<[string, string[], number]>([
  ["10.0.0.11", [], 0],
  ["127.0.0.2", [], 0],
  ["0.0.0.0", [], 0],
  ["10.0.0.1", [], 1],
  ["10.0.0.1", ["10.0.0.1"], 0],
])("for a port on %s and the consent %j, finds %i problems", async ([address, forgetData, count]) => {
  const findings = new Findings();
  await checkAddresses({ site: { address: "old" } as Site, forgetData }, TARGET, [address], findings);
  expect(findings.problems).toHaveLength(count);
});
