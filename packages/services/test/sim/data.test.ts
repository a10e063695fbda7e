import { expect, it, onTestFinished } from "vitest";
import { describeProtection } from "../../src/backups/core/deploys.ts";
import { describeData, describeDataRisks } from "../../src/data/core/notes.ts";
import { proposalOf, type SimService, SimServices } from "../../src/testing/sim-services.ts";

const UNNAMED: SimService = { name: "db", version: 1, replicas: 1, declared: ["/data"] };
const NAMED: SimService = { ...UNNAMED, mounts: { "/data": "rows" } };

async function start(...services: SimService[]) {
  const sim = new SimServices();
  onTestFinished(() => sim[Symbol.asyncDispose]());
  const { fleet } = sim;
  await fleet.run(1_000);
  await sim.complete(...services);
  const deploy = async (...args: Parameters<SimServices["deploy"]>) => {
    await fleet.drive(sim.deploy(...args));
    await fleet.run(30_000);
  };
  return { sim, fleet, deploy, record: (name = "db") => sim.view.get("service", name) };
}

it.each([
  ["a named volume", NAMED, "rows"],
  ["an unnamed volume", UNNAMED, "db:/data"],
  ["the volume of a global service", { ...NAMED, isGlobal: true }, "rows"],
])("replaces %s only when the user names it, and stays on its machine", async (_, file, name) => {
  const { fleet, deploy, record } = await start(file);
  const [before, next] = [fleet.where(), { ...file, mounts: { "/data": "new" } }];
  await expect(deploy([next], { forgetData: ["other"] })).rejects.toThrow(`add --forget-data ${name}`);
  await deploy([next], { forgetData: [name] });
  await deploy([{ ...next, version: 2 }]);
  expect([record()?.good?.revision, fleet.where()]).toEqual([3, before]);
});

it("refuses a second name for a running database, but lets services share a volume on purpose", async () => {
  const { deploy, record } = await start(NAMED);
  const renamed = { ...NAMED, name: "postgres" };
  await expect(deploy([renamed])).rejects.toThrow("destroy db to keep its data");
  await expect(deploy([renamed], { orphans: ["db"] })).rejects.toThrow("add --prune");
  await deploy([{ ...NAMED, name: "backup", isJob: true }]);
  await deploy([NAMED, renamed]);
  expect(["db", "postgres", "backup"].map((name) => record(name)?.phase)).toEqual(Array(3).fill("deployed"));
});

it("prunes an orphan whose port is needed only when its successor has run", async () => {
  const web = { version: 1, listeners: [{ port: 8000, target: 80 }] };
  const { sim, record } = await start(web, { name: "worker", version: 1 });
  const listPhases = () => ["web", "front", "worker"].map((name) => record(name)?.phase);
  await sim.fleet.drive(sim.deploy([{ ...web, name: "front" }], { orphans: ["web", "worker"], isPruning: true }));
  expect(listPhases()).toEqual(["deployed", "deploying", "deployed"]);
  await sim.fleet.until("both orphans are destroyed", () => (record("worker") ?? record("web")) === undefined);
  expect(listPhases()).toEqual([undefined, "deployed", undefined]);
});

it.each([{ replicas: 3 }, { text: "[X-Fleet]\nPin=false" }])(
  "says that an unnamed volume is not kept with %j",
  async (change) => {
    const { sim } = await start({ ...UNNAMED, ...change });
    expect([...sim.view.fleet.pins()]).toEqual([]);
    const notes = describeData(
      sim.view,
      proposalOf({ ...UNNAMED, ...change, declared: ["/data", "/var/cache/nginx"] }),
    );
    expect(notes).toEqual([expect.stringContaining("/data is not kept")]);
  },
);

it("unpins a named volume only when the user names it, and does not advise that for an unnamed one beside it", async () => {
  const file = { ...NAMED, declared: ["/config"] };
  const { sim, deploy, record } = await start(file);
  expect(describeData(sim.view, proposalOf(file)).join()).not.toContain("Pin=false");
  const unpinned = { ...file, text: "[X-Fleet]\nPin=false" };
  await expect(deploy([unpinned])).rejects.toThrow("add --forget-data rows");
  await deploy([unpinned], { forgetData: ["rows"] });
  await deploy([{ ...unpinned, version: 2 }]);
  expect(record()?.good?.revision).toBe(3);
});

it("pins a replica where its data is when a deploy removes Pin=false", async () => {
  const unpinned = { ...NAMED, text: "[X-Fleet]\nPin=false" };
  const { sim, deploy } = await start({ name: "other", version: 1, replicas: 1 });
  await deploy([unpinned]);
  const locate = () => sim.view.fleet.unit("db@1.service")?.target;
  const home = locate();
  // The scheduler would now prefer the first machine, which has become empty.
  await deploy([{ name: "other", version: 1, replicas: 0 }]);
  await deploy([NAMED]);
  expect([locate(), sim.view.fleet.pin("db@1.service")?.machineId]).toEqual([home, home]);
});

it("asks where the data is when a deploy removes Pin=false from a service without replicas", async () => {
  const { sim, deploy } = await start({ ...NAMED, text: "[X-Fleet]\nPin=false" });
  const home = sim.view.fleet.unit("db@1.service")?.target;
  await deploy([{ ...NAMED, text: "[X-Fleet]\nPin=false", replicas: 0 }]);
  await expect(deploy([NAMED])).rejects.toThrow("not known which machine has the data");
  await deploy([{ ...NAMED, text: `[X-Fleet]\nMachineID=${home}` }]);
  expect(sim.view.fleet.unit("db@1.service")?.target).toBe(home);
});

it("moves the service that gains a conflict, and leaves the database on its machine", async () => {
  const worker = { name: "worker", version: 1, replicas: 4 };
  const { sim, deploy, record } = await start(worker);
  await deploy([NAMED]);
  const home = sim.view.fleet.unit("db@1.service")?.target;
  await deploy([{ ...worker, text: "[X-Fleet]\nConflicts=db@*.service" }]);
  await sim.fleet.until("the workers are deployed", () => record("worker")?.phase === "deployed");
  expect(sim.view.fleet.unit("db@1.service")?.target).toBe(home);
});

it.each([
  ["its memory", "Reserve=memory=3G", "Reserve=memory=1200M"],
  ["a conflict", "", "Conflicts=db@*.service"],
])("moves no replica to the machine of a database without replicas that %s would keep out", async (_, own, other) => {
  const db = { ...NAMED, text: `[X-Fleet]\n${own}` };
  const { sim, deploy, record } = await start(db);
  await deploy([{ version: 1, replicas: sim.fleet.machines.length, text: `[X-Fleet]\n${other}` }]);
  await deploy([{ ...db, replicas: 0 }]);
  await sim.fleet.run(400_000);
  await deploy([db]);
  expect([record()?.phase, sim.view.fleet.unit("db@1.service")?.target]).toEqual(["deployed", "m1"]);
});

it("refuses a MachineID= that is not the machine of the volume", async () => {
  const { deploy } = await start({ ...NAMED, text: "[X-Fleet]\nMachineID=m1" });
  await expect(deploy([{ ...NAMED, text: "[X-Fleet]\nMachineID=m2" }])).rejects.toThrow("which has its volume rows");
});

const onHost = (path: string): SimService => ({
  name: "db",
  version: 1,
  replicas: 1,
  text: `ExecStartPre=/rt-prepare image: --volume=v,kind=host,source=${path} --mount=volume=v,target=/data`,
});

it("asks before AtMostOnce= takes a directory with data for shared storage, and then still guards it", async () => {
  const { deploy } = await start(onHost("/srv/db"));
  const fenced = (path: string) => ({ ...onHost(path), fenceMs: 15_000 });
  await expect(deploy([fenced("/srv/db")])).rejects.toThrow("unless all machines share that directory");
  await deploy([fenced("/srv/db")], { forgetData: ["/srv/db"] });
  await deploy([fenced("/srv/new")], { forgetData: ["/srv/db"] });
  await expect(deploy([fenced("/srv/other")])).rejects.toThrow("add --forget-data /srv/new");
});

it("guards a volume on a device, waits for its mount, and does not promise backups of it", async () => {
  const { sim, fleet, deploy } = await start({ version: 1, replicas: 1 });
  const unmount = "ExecStop=/usr/bin/umount /var/lib/rkt/volumes/rows";
  await fleet.submit("rows-volume.service", `[Service]\nExecStart=run\n${unmount}\n[X-Fleet]\nGlobal=true`);
  await deploy([NAMED]);
  const dependencies = sim.view.fleet
    .unit("db@1.service")
    ?.options.filter(({ value }) => value === "rows-volume.service");
  expect(dependencies?.map(({ name }) => name)).toEqual(["Requires", "After"]);
  expect(describeProtection(sim.view, proposalOf(NAMED))).toEqual([expect.stringContaining("rows is not backed up")]);
  await expect(deploy([{ ...NAMED, mounts: { "/data": "new" } }])).rejects.toThrow("add --forget-data rows");
});

it("pauses for a slow migration, waits again when the deploy is repeated, and completes when the replica is ready", async () => {
  const { sim, deploy, record } = await start(NAMED);
  const starts: string[] = [];
  sim.onStart = (_machine, _unit, content) => void starts.push(content);
  for (const _ of [1, 2]) {
    await deploy([{ ...NAMED, version: 2, behaviour: "unready" }]);
    expect(record()).toMatchObject({ phase: "paused", requested: 2, failure: { data: "starting" } });
  }
  sim.isEveryReplicaListening = true;
  await sim.fleet.until("the deploy is complete", () => record()?.phase === "deployed");
  expect(starts).toEqual([expect.stringContaining("TimeoutStartSec=infinity")]);
});

it("reverts a replica that exits on its volume, with a warning about the data", async () => {
  const { deploy, record } = await start(NAMED);
  await deploy([{ ...NAMED, version: 2, behaviour: "fail" }]);
  expect(record()).toMatchObject({ phase: "reverted", failure: { data: "changed" } });
});

it("warns if the image keeps its database outside of the volume", () => {
  const describe = (dataDirectory: string) =>
    describeDataRisks({ ...proposalOf(NAMED), imageConfig: { volumes: [], user: "", dataDirectory } });
  expect([describe("/data/pg"), describe("/home/pg")]).toEqual([[], [expect.stringContaining("in no volume")]]);
});
