import { mkdir, readdir } from "node:fs/promises";
import { Registry } from "@keelson/fleet";
import { LastStateFiles, Loops, openSavedStore } from "@keelson/fleet/internal";
import { ServiceView } from "@keelson/service-records/core";
import { tempDir } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import { expect, it, onTestFinished } from "vitest";
import { listResumable } from "../src/agent/core/last-state.ts";
import { LastStateWriter } from "../src/agent/last-state.ts";
import { orderMove } from "../src/backups/core/orders.ts";
import { DATABASE, SimVolumes } from "../src/testing/sim-volumes.ts";
import { tableOf } from "../src/traffic/core/table.ts";

const LOCAL = { machineId: "m1", nowMs: 0, peerPort: 1, replicas: new Map(), subnets: {}, previous: undefined };

async function start() {
  const [sim, directory] = [await SimVolumes.start([DATABASE]), await tempDir("last-state")];
  onTestFinished(() => sim[Symbol.asyncDispose]());
  onTestFinished(() => directory[Symbol.asyncDispose]());
  const { clock, registry } = sim.fleet;
  const lastState = new LastStateFiles(directory.path, "m1");
  const shared = { clock, logger: silentLogger, loops: new Loops(clock, silentLogger) };
  const writer = new LastStateWriter({ ...shared, registry, lastState, view: sim.view, machineId: "m1" });
  /** Returns what m1 would see after a power cut. */
  const boot = async () => {
    await writer.flush();
    const saved = new Registry({ ...shared, store: openSavedStore(await lastState.load(), lastState) });
    await saved.sync();
    return new ServiceView(saved);
  };
  return { sim, directory, lastState, boot };
}

it("saves the replicas and the routes of a machine, but nothing that must run only once", async () => {
  const { sim, boot, directory } = await start();
  await sim.complete({ version: 1, replicas: 4 }, { name: "once", version: 1, fenceMs: 6_000 });
  await sim.fleet.submit("plain.service", "[X-Fleet]\nMachineID=m1");
  const saved = await boot();
  expect(
    [...saved.fleet.unitsFor("m1")]
      .map(({ name }) => name)
      .sort()
      .join(),
  ).toMatch(/^db@1.service,web@\d.service$/);
  expect(saved.fleet.createdVolumes("db@1.service", "m1")).toHaveLength(1);
  const findWeb = (view: ServiceView) => tableOf(view, LOCAL).services.find(({ name }) => name === "web");
  expect(findWeb(saved)).toEqual(findWeb(sim.view));
  expect((await new LastStateFiles(directory.path, "clone").load()).size).toBe(0);
});

it("keeps the route to a database whose machine has lost its power first", async () => {
  const { sim, boot } = await start();
  await sim.command((now) => orderMove(now, "db@1", { machineId: "m3" }));
  await boot();
  sim.fleet.machines[2]?.kill();
  await sim.fleet.run(20_000);
  expect(tableOf(await boot(), LOCAL).services[0]?.slots[1]?.peer?.machineId).toBe("m3");
});

it("never lets a moving replica resume, from before it stops until its data has arrived", async () => {
  const { sim } = await start();
  const seen: string[] = [];
  using _ = sim.fleet.registry.subscribe(() => {
    const where = ["m1", "m3"].filter((id) => listResumable(sim.view, id).length > 0).join();
    const line = `${where || "nowhere"}, running on ${sim.fleet.hosts("db@1.service").join() || "none"}`;
    if (line !== seen.at(-1)) seen.push(line);
  });
  await sim.command((now) => orderMove(now, "db@1", { machineId: "m3" }));
  expect(seen).toEqual([
    "nowhere, running on m1",
    "nowhere, running on none",
    "nowhere, running on m3",
    "m3, running on m3",
  ]);
});

it("deletes a state with an outdated revision if it cannot write the new one", async () => {
  const { sim, boot, directory } = await start();
  expect((await boot()).fleet.unitCount).toBe(1);
  await mkdir(directory.join("last-state/registry.json.new"));
  await sim.complete({ ...DATABASE, version: 2 });
  expect((await boot()).fleet.unitCount).toBe(0);
});

it("keeps only the contents that are still needed, and fetches each one once", async () => {
  const { lastState, directory } = await start();
  await lastState.addBlobs(["files/a", "files/b"], async () => "first");
  await lastState.addBlobs(["files/b", "files/c"], async () => "second");
  await lastState.pruneBlobs(["files/b", "files/c"]);
  expect(await readdir(directory.join("last-state"))).toEqual(["b.blob", "c.blob"]);
  expect(await lastState.readBlob("files/b")).toBe("first");
});
