import { formatMachine } from "@keelson/fleet/internal";
import { requireFeature } from "@keelson/service-records/core";
import { expect, it, onTestFinished } from "vitest";
import { serviceFacts } from "../../src/monitoring/facts.ts";
import { SimServices } from "../../src/testing/sim-services.ts";

async function start() {
  const sim = new SimServices();
  onTestFinished(() => sim[Symbol.asyncDispose]());
  const { fleet, view } = sim;
  await fleet.run(1_000);
  const record = await sim.complete({ version: 1 });
  const write = async (value: string, key = view.key("service", "web")) => {
    await fleet.drive(
      fleet.writer.attempt(() => ({ conditions: [], writes: [{ type: "put", key, value }], then: undefined })),
    );
    await fleet.run(10_000);
  };
  const stored = (): unknown => JSON.parse(view.fleet.serviceEntries("service").get("web")?.value ?? "");
  return { sim, fleet, view, record, write, stored };
}

it("keeps the unknown fields of a record through controller steps and deploys", async () => {
  const { sim, record, write, stored } = await start();
  await write(JSON.stringify({ ...record, phase: "deploying", colour: 1, wanted: { ...record?.wanted, weight: 2 } }));
  expect(stored()).toMatchObject({ phase: "deployed", colour: 1, wanted: { weight: 2 }, good: { weight: 2 } });
  await sim.complete({ version: 2 });
  expect(stored()).toMatchObject({ phase: "deployed", requested: 2, colour: 1 });
});

it.each([
  ["an unknown phase", { phase: "moving" }, ["web"]],
  ["an unknown form", { wanted: "elsewhere" }, []],
])("routes and reports a service with %s, and never overwrites it", async (_, change, listed) => {
  const { sim, fleet, view, record, write, stored } = await start();
  await write(JSON.stringify({ ...record, ...change }));
  expect(sim.serving()).toHaveLength(3);
  expect(view.listedServices().map(({ name }) => name)).toEqual(listed);
  expect([...serviceFacts(view)]).toContainEqual(expect.objectContaining({ name: "web", reason: "Unreadable" }));
  await expect(fleet.drive(sim.deploy([{ version: 2 }]))).rejects.toThrow("cannot read the record of web");
  expect(stored()).toMatchObject(change);
});

it("names the machines that a new feature waits for", async () => {
  const { view, write } = await start();
  expect(() => requireFeature(view, "maintenance", "X")).not.toThrow();
  const machine = { id: "m4", name: "m4", publicIp: "", metadata: {}, version: "0.4.0", instance: "" };
  await write(formatMachine(machine), `${view.keys.prefix}machines/m4/object`);
  await write(JSON.stringify({ recipient: `age1${"q".repeat(58)}` }), view.key("holder", "m5"));
  expect(() => requireFeature(view, "maintenance", "X")).toThrow(
    "X needs Keelson 0.5.0 or later on all machines: upgrade m4, m5",
  );
});

it("refuses an AppArmor profile that a machine of 0.5.0 would ignore", async () => {
  const { sim, fleet, view, write } = await start();
  const machine = { id: "m4", name: "m4", publicIp: "", metadata: {}, version: "0.5.0", instance: "" };
  await write(formatMachine(machine), `${view.keys.prefix}machines/m4/object`);
  const deploy = (profile: string) =>
    fleet.drive(sim.deploy([{ version: 2, text: `ExecStartPre=/rt-prepare --annotation=rkt.apparmor=${profile}` }]));
  await expect(deploy("own")).rejects.toThrow("an AppArmor profile of your own needs Keelson 0.6.0");
  await expect(deploy("unconfined")).resolves.toBeUndefined();
});
