// The releases of a project with many services, which are stored as deltas.
import { formatMachine } from "@keelson/fleet/internal";
import { expect, it, onTestFinished } from "vitest";
import { listStoredReleases } from "../../src/core/catalog.ts";
import { defineService, type FileService, PROJECT, SimOperator } from "../../src/testing/sim-operator.ts";
import { SimServices } from "../../src/testing/sim-services.ts";

const listOthers = (count: number, version = 1): FileService[] =>
  Array.from({ length: count }, (_, i) => ({ name: `s${i}`, version, replicas: 0 }));

async function start() {
  const sim = new SimServices(2);
  onTestFinished(() => sim[Symbol.asyncDispose]());
  const user = await SimOperator.open(sim);
  const deploy = async (...args: Parameters<SimOperator["deploy"]>) => {
    await user.deploy(...args);
    await user.settle();
    await sim.fleet.run(1_000);
  };
  const listKeys = (kind: string) =>
    [...sim.view.fleet.serviceEntries(kind).keys()].filter((key) => key.startsWith(PROJECT));
  return { sim, user, deploy, listKeys };
}

/** Returns the size of the records that a deploy of one service writes, right after a deploy of `count` others. */
async function measureDeploy(count: number): Promise<number> {
  const { sim, deploy } = await start();
  await deploy([...listOthers(count), { name: "web", version: 1 }]);
  const { etcd, registry } = sim.fleet;
  const before = registry.revision;
  await deploy([{ name: "web", version: 2 }], { orphans: [] });
  const written = etcd
    .read([{ prefix: sim.view.keys.prefix }])
    .entries.filter(({ modRevision }) => modRevision > before);
  return written.reduce((bytes, { key, value }) => bytes + key.length + value.length, 0);
}

it("sends the machines no more in a deploy of one service if its project is larger", async () => {
  const among40 = await measureDeploy(40);
  const among80 = await measureDeploy(80);
  expect(among80).toBeLessThan(among40 + 100);
});

it("rolls back to a release that is stored as a delta, and brings back a pruned service", async () => {
  const { sim, user, deploy, listKeys } = await start();
  await deploy([...listOthers(34), { name: "web", version: 1 }]);
  await deploy([...listOthers(34), { name: "web", version: 2 }]);
  await deploy([...listOthers(33), { name: "web", version: 3 }], { isPruning: true });
  expect(listKeys("baseline")).toEqual(["shop.1"]);
  expect(listStoredReleases(sim.view, PROJECT).map(({ services }) => Object.keys(services).length)).toEqual([
    35, 35, 34,
  ]);
  await user.call("rollbackProject", {}, PROJECT);
  await user.settle();
  expect(await user.listRunning("web")).toEqual(["v2"]);
  expect(user.listServices()).toHaveLength(35);
});

it("keeps a baseline until the last release that needs it has expired", async () => {
  const { sim, deploy, listKeys } = await start();
  const deployOne = (version: number) => deploy([{ name: "s0", version, replicas: 0 }], { orphans: [] });
  await deploy(listOthers(33));
  await deployOne(2);
  await deploy(listOthers(33, 3));
  for (let version = 4; version <= 11; version++) await deployOne(version);
  expect(listKeys("baseline")).toEqual(["shop.1", "shop.3"]);
  expect(listStoredReleases(sim.view, PROJECT)[0]).toMatchObject({
    number: 2,
    services: { "shop-s32": { revision: 1 } },
  });
  await deployOne(12);
  expect(listKeys("baseline")).toEqual(["shop.3"]);
  expect(listKeys("delta")).toHaveLength(10);
});

it("stores complete releases while the cluster has a machine of 0.6.0", async () => {
  const { sim, deploy, listKeys } = await start();
  const { fleet, view } = sim;
  const machine = { id: "m4", name: "m4", publicIp: "", metadata: {}, version: "0.6.0", instance: "" };
  const write = { type: "put", key: view.keys.machine("m4"), value: formatMachine(machine) } as const;
  await fleet.drive(fleet.writer.attempt(() => ({ conditions: [], writes: [write], then: undefined })));
  await deploy(listOthers(33));
  expect(listKeys("release")).toEqual(["shop.1"]);
  expect(listKeys("delta")).toEqual([]);
});

function defineProjects(count: number) {
  return Array.from({ length: count }, (_, i) => `p${i}`).flatMap((project) =>
    listOthers(2).map((service) => {
      const definition = defineService(service);
      return { ...definition, name: `${project}-${service.name}`, runtime: { ...definition.runtime, project } };
    }),
  );
}

it("deploys 50 projects with one command, and refuses too many before it changes any", async () => {
  const { sim, user } = await start();
  await expect(user.call("deploy", { services: defineProjects(61) })).rejects.toThrow("can change 60 projects");
  expect(sim.view.get("service", "p0-s0")).toBeUndefined();
  await user.call("deploy", { services: defineProjects(50) });
  expect(Object.keys(listStoredReleases(sim.view, "p49")[0]?.services ?? {})).toEqual(["p49-s0", "p49-s1"]);
});
