import { expect, it, onTestFinished } from "vitest";
import { hasSucceeded } from "../../src/jobs/core/runs.ts";
import { planDeploy } from "../../src/releases/core/commands/deploy.ts";
import { proposalOf, type SimService, SimServices } from "../../src/testing/sim-services.ts";
import { listListenerRules } from "../../src/traffic/core/host-rules.ts";

const VOLUME = "StateDirectory=data";

async function start(machines = 3) {
  const sim = new SimServices(machines);
  onTestFinished(() => sim[Symbol.asyncDispose]());
  const { fleet } = sim;
  await fleet.run(1_000);
  const pids = () =>
    fleet.machines.flatMap(({ id, manager }) => manager.running().map((unit) => `${unit} ${id} ${manager.pid(unit)}`));
  const homeOf = (unit: string) => fleet.machines.find(({ manager }) => manager.running().includes(unit));
  const drain = async (id = "", cordon: "drain" | undefined = "drain") => {
    await fleet.drive(fleet.writer.setCordon(id, "operator", cordon));
    await fleet.run(20_000);
  };
  /** Returns the fewest replicas that have served since. */
  const watch = () => {
    let fewest = Number.POSITIVE_INFINITY;
    sim.onEffect = () => (fewest = Math.min(fewest, sim.serving().length)) < 0;
    return () => fewest;
  };
  return { sim, fleet, pids, homeOf, drain, watch };
}

it("spreads replicas over machines that have other loads, and writes nothing at rest", async () => {
  const { sim, fleet } = await start();
  for (const name of ["a", "b", "c"]) await fleet.submit(`${name}.service`, "[X-Fleet]\nMachineID=m1");
  await sim.complete({ version: 1 });
  expect(sim.serving().map((one) => one.slice(-2))).toEqual(["m1", "m2", "m3"]);
  const { revision } = fleet.etcd;
  await fleet.run(200_000);
  expect(fleet.etcd.revision).toBe(revision);
});

it.each([
  ["fail", "failed to start"],
  ["restart", "failed to start"],
  ["reject", "was refused: unit web@0.service was refused"],
  ["hang", "was not ready within 8s"],
  ["unready", "was not ready within 8s: nothing listens"],
] as const)("touches no replica when the surge replica behaves as %s", async (behaviour, reason) => {
  const { sim, pids } = await start();
  await sim.complete({ version: 1 });
  const before = pids();
  expect(await sim.complete({ version: 2, behaviour, replicas: 1 })).toMatchObject({
    phase: "reverted",
    failure: { unit: "web@0.service", reason },
  });
  expect(pids()).toEqual(before);
});

it("keeps a pinned replica running when its new image cannot be pulled", async () => {
  const { sim, pids } = await start();
  await sim.complete({ version: 1, replicas: 1, text: VOLUME });
  const before = pids();
  const record = await sim.complete({ version: 2, replicas: 1, text: VOLUME, behaviour: "unpullable" });
  expect([record?.phase, record?.failure?.reason, pids()]).toEqual([
    "reverted",
    "was refused: the image cannot be pulled",
    before,
  ]);
});

it.each([
  [25, "", 23],
  [3, "[X-Fleet]\nConflicts=web@*", 2],
  [2, "[X-Fleet]\nConflicts=web@*", 2],
])("replaces %i replicas with %j while %i serve", async (replicas, text, fewest) => {
  const { sim, watch } = await start();
  await sim.complete({ version: 1, replicas, text });
  const seen = watch();
  expect((await sim.complete({ version: 2, replicas, text }))?.phase).toBe("deployed");
  // The stops of a batch need not all overlap, and two spares serve as well.
  expect(replicas > 10 ? [fewest, fewest + 1, fewest + 2] : [fewest]).toContain(seen());
});

it.each([
  [3, "", 1],
  [2, "[X-Fleet]\nConflicts=web@*", 1],
  [1, "", 0],
])("drains the only replica of %i machines with %j while %i serves", async (machines, text, fewest) => {
  const { sim, fleet, homeOf, drain, watch } = await start(machines);
  await sim.complete({ version: 1, replicas: 1, text });
  const [home, seen] = [homeOf("web@1.service"), watch()];
  await drain(home?.id);
  expect(home?.manager.running()).toEqual([]);
  await fleet.drive(fleet.writer.setCordon(home?.id ?? "", "operator", undefined));
  await fleet.run(10_000);
  expect([seen(), Object.values(fleet.where()).flat()]).toEqual([fewest, ["web@1.service"]]);
});

it("stops the database of a drained machine only after the replicas that may need it have moved", async () => {
  const { sim, fleet, homeOf } = await start();
  await sim.complete({ version: 1 }, { name: "db", version: 1, replicas: 1, text: VOLUME });
  const home = homeOf("db@1.service");
  await fleet.drive(fleet.writer.setCordon(home?.id ?? "", "operator", "drain"));
  await fleet.until("the database is evicted", () => sim.view.fleet.unit("db@1.service")?.target === undefined);
  expect(sim.serving().filter((one) => !one.endsWith(home?.id ?? "")).length).toBeGreaterThanOrEqual(3);
});

it("runs a global service on each machine, also on a new one, and deploys it while one is drained", async () => {
  const { sim, fleet, drain } = await start(4);
  fleet.machines[3]?.kill();
  await fleet.run(10_000);
  await sim.complete({ version: 1, isGlobal: true });
  fleet.machines[3]?.startFleetd();
  await drain("m1");
  expect((await sim.complete({ version: 2, isGlobal: true }))?.phase).toBe("deployed");
  expect(sim.serving()).toEqual(["web@2 on m2", "web@3 on m3", "web@4 on m4"]);
});

it("leaves a service alone when one that it depends on fails", async () => {
  const { sim, pids } = await start();
  await sim.complete({ version: 1, after: ["db"] }, { name: "db", version: 1 });
  const before = pids();
  const record = await sim.complete({ version: 2, after: ["db"] }, { name: "db", version: 2, behaviour: "fail" });
  expect([record?.failure?.reason, pids()]).toEqual(["the deploy of db has failed", before]);
});

it("pauses without a revert, and completes the next deploy", async () => {
  const { sim, fleet } = await start();
  expect((await sim.complete({ version: 1, behaviour: "fail" }))?.phase).toBe("failed");
  await sim.complete({ version: 2 });
  await fleet.drive(sim.deploy([{ version: 3, behaviour: "unready" }], { mayRevert: false }));
  await fleet.run(60_000);
  expect([sim.view.get("service", "web")?.phase, fleet.hosts("web@0.service").length]).toEqual(["paused", 1]);
  expect((await sim.complete({ version: 2 }))?.phase).toBe("deployed");
});

it("scales to zero and back without a revision", async () => {
  const { sim } = await start();
  for (const replicas of [3, 0, 2]) {
    expect(await sim.complete({ version: 1, replicas })).toMatchObject({ phase: "deployed", requested: 1 });
    expect(sim.serving()).toHaveLength(replicas);
  }
});

it("takes over a unit on its volume, never beside it, and returns to it after a failure", async () => {
  const { sim, fleet } = await start();
  await fleet.submit("web.service", `${VOLUME}\n[X-Fleet]\nMachineID=m3`);
  await fleet.run(1_000);
  sim.onEffect = () => fleet.where()["m3"]?.length === 2 && fleet.failures.push(new Error("both run")) < 0;
  await expect(sim.complete({ version: 1, replicas: 1, text: "StateDirectory=other" })).rejects.toThrow(
    "would not have its volume /var/lib/data",
  );
  expect((await sim.complete({ version: 1, replicas: 1, text: VOLUME, behaviour: "fail" }))?.phase).toBe("reverted");
  expect(fleet.where()).toEqual({ m1: [], m2: [], m3: ["web.service"] });
  await sim.complete({ version: 2, replicas: 1, text: VOLUME });
  expect([fleet.where(), sim.view.fleet.unit("web.service")]).toEqual([
    { m1: [], m2: [], m3: ["web@1.service"] },
    undefined,
  ]);
});

it("takes over the instances of a template in place, and restores them after a failure", async () => {
  const { sim, fleet } = await start();
  for (const i of [1, 2, 3]) await fleet.submit(`web@${i}.service`);
  await fleet.run(1_000);
  const texts = () => sim.view.fleet.units().map(({ raw }) => raw);
  const before = [fleet.where(), texts()];
  await sim.complete({ version: 1, surge: false, behaviour: "fail" });
  expect([fleet.where(), texts()]).toEqual(before);
  await sim.complete({ version: 2 });
  expect([fleet.where(), sim.serving().length]).toEqual([before[0], 3]);
});

it("returns a replica to its volume after an engine without pins has moved it", async () => {
  const { sim, fleet, homeOf } = await start();
  await sim.complete({ version: 1, replicas: 1, text: VOLUME });
  const home = homeOf("web@1.service");
  const other = fleet.machines.find((machine) => machine !== home);
  Object.assign(other?.manager ?? {}, { hasPath: async () => false });
  fleet.etcd.commit([], [{ type: "put", key: sim.view.keys.target("web@1.service"), value: other?.id ?? "" }]);
  await fleet.run(10_000);
  expect([fleet.hosts("web@1.service"), other?.manager.calls.includes("start web@1.service")]).toEqual([
    [home?.id],
    false,
  ]);
});

it("runs a migration once for each revision, and leaves the old version serving when it fails", async () => {
  const { sim, pids } = await start();
  const starts: string[] = [];
  sim.onStart = (_, unit) => void starts.push(unit.replace(/@.*/, ""));
  const deploy = (version: number, behaviour?: "fail") =>
    sim.complete({ version, after: ["migrate"] }, { name: "migrate", isJob: true, version, behaviour });
  await deploy(1);
  const before = pids();
  await deploy(1);
  for (const _ of [1, 2])
    expect(await deploy(2, "fail")).toMatchObject({
      phase: "reverted",
      failure: { reason: "the deploy of migrate has failed" },
    });
  expect([starts.join(), pids()]).toEqual(["migrate,web,web,web,migrate,migrate", before]);
  expect((await deploy(3))?.phase).toBe("deployed");
});

const MINUTELY = { name: "backup", isJob: true, version: 1, schedule: { cron: "* * * * *", zone: "UTC" } } as const;

it("makes one run of the ticks that an outage has missed", async () => {
  const { sim, fleet } = await start();
  await sim.complete(MINUTELY);
  fleet.etcd.down();
  await fleet.run(600_000 - (fleet.clock.wallMs() % 60_000));
  fleet.etcd.up();
  await fleet.run(50_000);
  expect(sim.view.get("service", "backup")?.runs?.map(hasSucceeded)).toEqual([true]);
});

it("skips ticks during a run, lets a drain wait for it, and counts it as failed when its machine is lost", async () => {
  const { sim, fleet, drain } = await start();
  const runs = () => sim.view.get("service", "backup")?.runs;
  await sim.complete({ ...MINUTELY, behaviour: "hang", text: VOLUME });
  await fleet.until("two ticks are skipped", () => runs()?.[0]?.skipped === 2, 200_000);
  await drain("m1");
  expect(runs()?.map(({ claim, end }) => [claim?.machineId, end])).toEqual([["m1", undefined]]);
  fleet.machines[0]?.kill();
  await fleet.run(20_000);
  expect(runs()?.[0]?.end?.failure).toBe("was lost with its machine");
});

it.each([
  ["", 4],
  ["[X-Fleet]\nReserve=memory=2G", 3],
])("restores the spread over zones after a machine returns, and then rests (%j)", async (text, fewest) => {
  const { sim, fleet, watch } = await start(4);
  const inZoneB = () => sim.serving().filter((one) => one.endsWith("m4")).length;
  await sim.complete({ version: 1, replicas: 4, spread: "zone", text });
  expect(inZoneB()).toBe(2);
  fleet.machines[3]?.kill();
  await fleet.run(30_000);
  fleet.machines[3]?.startFleetd();
  const served = watch();
  await fleet.run(280_000);
  expect(inZoneB()).toBe(0);
  await fleet.run(120_000);
  expect([inZoneB(), sim.serving().length, served()]).toEqual([2, 4, fewest]);
  const { revision } = fleet.etcd;
  await fleet.run(700_000);
  expect(fleet.etcd.revision).toBe(revision);
});

it("moves a replica whose reservation outgrows its machine, but keeps one with volumes running", async () => {
  const { sim, fleet, pids } = await start();
  const deploy = (version: number, memory: string, text = "") =>
    sim.complete({ version, replicas: 1, text: `${text}\nMemoryMax=${memory}` });
  await deploy(1, "1G");
  await fleet.submit("a.service", "[X-Fleet]\nMachineID=m1\nReserve=memory=3G");
  await deploy(2, "2G");
  expect(sim.serving()).toEqual(["web@1 on m3"]);
  await deploy(3, "2G", VOLUME);
  await fleet.submit("b.service", `[X-Fleet]\nMachineID=${fleet.hosts("web@1.service")[0]}\nReserve=memory=2G`);
  await fleet.run(1_000);
  const before = pids();
  expect((await deploy(4, "3G", VOLUME))?.failure?.reason).toContain("needs 3072M of memory, 2048M of 4096M are free");
  expect(pids()).toEqual(before);
});

it("lets a replica that relies on restarts exit only while the rest of its project starts", async () => {
  const { sim, fleet } = await start();
  const [web, db] = [
    { version: 1, reliesOnRestarts: true, timeoutMs: 300_000 },
    { name: "db", version: 1, text: VOLUME, timeoutMs: 60_000 },
  ];
  const failsAfterMs = async (...others: SimService[]) => {
    await fleet.drive(sim.deploy([{ ...web, behaviour: "restart" }, ...others]));
    return await fleet.until("web is reverted", () => sim.view.get("service", "web")?.phase === "reverted", 200_000);
  };
  await sim.complete(web, db);
  expect(await failsAfterMs(db)).toBeLessThan(5_000);
  expect(await failsAfterMs({ ...db, behaviour: "hang" })).toBeGreaterThan(100_000);
});

it("lets a new service exit until its timeout while its setup task runs", async () => {
  const { sim, fleet } = await start();
  const seeder = { name: "seeder", version: 1, replicas: 1, text: "RemainAfterExit=yes" };
  const web = { version: 1, behaviour: "restart", reliesOnRestarts: true, timeoutMs: 150_000 } as const;
  await fleet.drive(sim.deploy([seeder, { ...web, after: ["seeder"], afterStart: ["seeder"] }]));
  const hasFailed = () => sim.view.get("service", "web")?.phase === "failed";
  expect(await fleet.until("web has failed", hasFailed, 200_000)).toBeGreaterThan(150_000);
});

it("refuses a service whose volumes are on different machines", async () => {
  const { sim } = await start();
  await sim.complete(...["a", "b"].map((name) => ({ name, version: 1, replicas: 1, text: `StateDirectory=${name}` })));
  const plan = (names: string) =>
    planDeploy(sim.view, [{ ...proposalOf({ version: 2, text: `StateDirectory=${names}` }), places: {} }], {
      nowMs: 0,
    });
  expect(() => plan("a b")).toThrow(/\/var\/lib\/a is on (m\d), \/var\/lib\/b is on (?!\1)m\d/);
  expect(plan("a c").changes).toHaveLength(1);
});

it("starts the task that makes a new service ready, and routes it there", async () => {
  const { sim, fleet } = await start();
  const web = { version: 1, replicas: 1, behaviour: "unready", timeoutMs: 300_000 } as const;
  await fleet.drive(sim.deploy([web, { name: "init", version: 1, isJob: true, after: ["web"], afterStart: ["web"] }]));
  await fleet.run(20_000);
  expect([sim.serving(), sim.view.get("service", "init")?.runs]).toEqual([[], undefined]);
  await fleet.until("the task has run", () => sim.view.get("service", "init")?.phase === "deployed");
  for (const machine of fleet.machines) expect(sim.tableOf(machine)?.services[0]?.slots[1]?.peer).toBeDefined();
});

it("drains the connections that the kernel has forwarded past the proxy", async () => {
  const { sim, fleet, homeOf } = await start();
  const service = { replicas: 1, network: "bridge" as const, ports: [{ port: 5432, isHttp: false }] };
  await sim.complete({ ...service, version: 1 });
  const readPid = () => homeOf("web@1.service")?.manager.pid("web@1.service");
  const pid = readPid();
  sim.directConnections = 1;
  await fleet.drive(sim.deploy([{ ...service, version: 2 }]));
  await fleet.until("replica 1 drains", () => !sim.serving().some((one) => one.startsWith("web@1")));
  await fleet.run(1_200);
  expect(readPid()).toBe(pid);
  sim.directConnections = 0;
  await fleet.run(600);
  expect(readPid()).not.toBe(pid);
});

it("returns to a version that has served from its volume, and not to the one before it", async () => {
  const { sim, fleet } = await start(1);
  const read = () => sim.view.get("service", "web");
  const outcomes = { requests: 0, answered: 0, failed: 0, abandoned: 0, open: 0, bytes: 0 };
  let failed = 0;
  sim.onStart = (_machine, _unit, content) => {
    failed = content.includes("run v2") ? 20 : 0;
  };
  using _ = fleet.clock.every(1_000, () => {
    outcomes.requests += 50;
    outcomes.answered += 50 - failed;
    outcomes.failed += failed;
    sim.outcomes.set(1, { ...outcomes });
  });
  const ports = [{ port: 8080, isHttp: true }];
  const open = { listeners: [{ port: 8000, target: 8080 }], allowFrom: ["blog"] };
  await sim.complete({ version: 1, replicas: 1, surge: false, ports, ...open });
  await fleet.run(20_000);
  await sim.complete({ version: 2, replicas: 1, ports, text: VOLUME });
  expect(read()).toMatchObject({ phase: "paused", good: { revision: 1 } });
  // Only the paused version runs, so the ways that it has closed do not lead to it.
  expect(listListenerRules(sim.view.listedServices(), [])).toEqual([]);
  expect(fleet.machines.map((machine) => sim.tableOf(machine)?.services[0]?.callers)).toEqual([[]]);
  await sim.complete({ version: 3, replicas: 1, text: VOLUME, behaviour: "fail" });
  expect(read()).toMatchObject({ phase: "reverted", wanted: { revision: 2, hasVolumes: true } });
});

it("does not accept new code for a global service while all its machines are drained", async () => {
  const { sim, fleet, drain } = await start(1);
  await sim.complete({ version: 1, isGlobal: true });
  await drain("m1");
  const record = await sim.complete({ version: 2, isGlobal: true, behaviour: "fail" });
  expect(record).toMatchObject({ phase: "reverted", good: { revision: 1 } });
  expect(record?.failure?.reason).toContain("machine is cordoned");
  await fleet.drive(fleet.writer.setCordon("m1", "operator", undefined));
  await fleet.until("the good code serves", () => sim.serving().length === 1);
});
