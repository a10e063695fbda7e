import { eventually } from "@keelson/testkit";
import { afterEach, expect, it } from "vitest";
import { HELLO, IDS, ok, TestFleet } from "../testing.ts";

const fleet = new TestFleet();
const fleetctl = fleet.fleetctl.bind(fleet);
const running = () => fleet.managers.map((manager) => manager.running());
const cordons = async () => (await fleetctl("list-machines --no-legend --fields cordon")).stdout;

afterEach(async () => {
  for (const id of IDS) await fleetctl(`uncordon --force ${id}`);
});

async function startWebs(settings: string): Promise<void> {
  fleet.files["web@.service"] = `${HELLO}[X-Fleet]\n${settings}\n`;
  await fleetctl("start web@1.service");
  await fleetctl("start web@2.service");
  expect(running()).toEqual([["web@1.service"], ["web@2.service"]]);
}

it("cordon keeps new units off a machine, and list-machines and why say so", async () => {
  expect(await fleetctl("cordon 113f")).toEqual(ok("Machine 113f16a7... cordoned\n"));
  fleet.files["web@.service"] = HELLO;
  await fleetctl("start web@1.service web@2.service");
  expect(running()).toEqual([[], ["web@1.service", "web@2.service"]]);
  expect((await fleetctl("list-machines")).stdout).toMatch(/CORDON\n113f16a7.*\toperator=cordon\n2222.*\t-\n$/);
  expect((await fleetctl("why web@1.service")).stdout).toContain("machine is cordoned");
});

it("drain waits until the units have stopped, and uncordon brings back those that fit nowhere else", async () => {
  await startWebs("MinAvailable=1\nConflicts=web@*");
  expect(await fleetctl("drain 113f")).toEqual(ok("Unit web@1.service has left\nMachine 113f16a7... drained\n"));
  expect(running()).toEqual([[], ["web@2.service"]]);
  expect(await fleetctl("uncordon 113f")).toEqual(ok("Machine 113f16a7... uncordoned\n"));
  await eventually(() => running().flat().length === 2);
});

it.each([
  ["uncordon", "-\n-\n"],
  ["cordon", "operator=cordon\n-\n"],
])("a drain that a budget stops is undone: after %s", async (before, want) => {
  await startWebs("MinAvailable=2");
  await fleetctl(`${before} 113f`);
  const problem = "web@1.service cannot leave: MinAvailable= of web@.service needs 2 active and has 2";
  expect(await fleetctl("drain --timeout 1s 113f")).toEqual({
    exitCode: 1,
    stdout: "",
    stderr: `Waiting: ${problem}\nMachine 113f16a7... is not drained: ${problem}. The drain was cancelled.\n`,
  });
  expect([await cordons(), running()]).toEqual([want, [["web@1.service"], ["web@2.service"]]]);
});

it("uncordon leaves the cordon of an update, unless it is forced", async () => {
  const body = JSON.stringify({ by: "update", drain: true });
  const headers = { "Content-Type": "application/json" };
  await fetch(`${fleet.fleets[0]?.urls[0]}/fleet/v1/machines/self/cordon`, { method: "PUT", headers, body });
  expect(await fleetctl("uncordon 113f")).toMatchObject({ exitCode: 1, stderr: expect.stringContaining("--force") });
  expect(await cordons()).toBe("update=drain\n-\n");
  await fleetctl("uncordon --force 113f");
  expect(await cordons()).toBe("-\n-\n");
});

it.each([
  ["drain", "One machine must be provided"],
  ["cordon m9", "there is no machine m9 (see: fleetctl list-machines)"],
  ["drain --timeout 5 113f", "--timeout is not a duration such as 90s or 5m: 5"],
])("refuses %s", async (line, message) => {
  expect(await fleetctl(line)).toEqual({ exitCode: 1, stdout: "", stderr: `${message}\n` });
});

it("status without a name reports on the whole cluster", async () => {
  expect(await fleetctl("status")).toEqual(ok("The cluster has no problems.\n"));
});
