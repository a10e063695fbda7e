import { listOpen } from "@keelson/service-records/core";
import { expect, it, onTestFinished } from "vitest";
import { describeProtection } from "../../src/backups/core/deploys.ts";
import { orderBackups, orderRemoval, orderRestore, orderUndo } from "../../src/backups/core/orders.ts";
import { DAY_MS, describeUsers, HOUR_MS, MINUTE_MS } from "../../src/backups/core/policy.ts";
import { listPinnedWithoutData, markLost } from "../../src/backups/core/recovery.ts";
import { changeSettings, suspend } from "../../src/backups/core/settings.ts";
import { describeBackupStatus, describeDeployBackup, describeVolumes } from "../../src/backups/describe.ts";
import { formatVolumeMetrics } from "../../src/backups/monitoring.ts";
import { proposalOf, type SimService } from "../../src/testing/sim-services.ts";
import { DATABASE, OFF_SITE, SimVolumes } from "../../src/testing/sim-volumes.ts";

async function start(...args: Parameters<typeof SimVolumes.start>) {
  const sim = await SimVolumes.start(...args);
  onTestFinished(() => sim[Symbol.asyncDispose]());
  return {
    sim,
    backUp: () => sim.command((now) => orderBackups(now, "backup", [])),
    count: (type: string) => sim.disks.history.filter(({ task }) => task.type === type).length,
    problems: (wanted = "error") =>
      describeBackupStatus(sim.situation)
        .problems.flatMap(({ severity, message }) => (severity === wanted ? message : []))
        .join("\n"),
    breakTask: (type: string) => {
      sim.disks.onTask = ({ task }) => {
        if (task.type === type) throw new Error("the disk is full");
        return 10;
      };
    },
  };
}

it("backs up to another server by default, tests every week, and keeps a bounded history", async () => {
  const { sim, count, problems } = await start([DATABASE]);
  expect(count("backup")).toBe(0);
  await sim.skip(HOUR_MS);
  expect([count("backup"), count("trial")]).toEqual([1, 1]);
  expect(sim.volume().backups[0]?.serverId).not.toBe(sim.volume().machineId);
  expect(problems("warning")).toMatch(/no backup leaves the cluster.*\n.*export-key/);
  for (let day = 0; day < 35; day++) await sim.skip(DAY_MS);
  expect([count("backup"), count("trial"), problems()]).toEqual([36, 6, ""]);
  const kept = sim.volume().backups.map(({ snapshot }) => snapshot);
  expect(kept).toHaveLength(30);
  const [stored = new Set()] = sim.disks.repositories.values();
  expect(stored.isSupersetOf(new Set(kept))).toBe(true);
  expect(stored.size).toBeLessThan(36);
  expect(sim.view.all("operation").size).toBeLessThan(10);
});

it("starts a scheduled restore test only after the cluster's state is saved", async () => {
  const { sim, backUp, count } = await start([DATABASE]);
  const running: string[] = [];
  sim.disks.onTask = ({ task }) => {
    if (task.type === "restore") running.push(...listOpen(sim.view).map(({ kind }) => kind));
    return task.type === "save-state" ? 20_000 : 10;
  };
  await sim.skip(HOUR_MS);
  await backUp();
  expect(count("save-state")).toBeGreaterThan(0);
  expect(new Set(running)).toEqual(new Set(["test"]));
});

it("follows Backup=, and includes StateDirectory= but not other paths of the host", async () => {
  const withHostPath = (name: string) => ({
    name,
    version: 1,
    replicas: 1,
    text: `ExecStartPre=docker run -v /srv/${name}:/data image`,
  });
  const { sim } = await start([
    { ...DATABASE, backup: { cron: "0 * * * *", zone: "UTC" } },
    { ...DATABASE, name: "cache", mounts: { "/data": "cache" }, backup: false },
    { name: "state", version: 1, replicas: 1, text: "StateDirectory=state" },
    withHostPath("host"),
    { ...withHostPath("wanted"), backup: true },
  ]);
  expect(
    ["rows", "cache", "state", "host", "wanted"].filter((name) => sim.volume(name).scheduledMs !== undefined),
  ).toEqual(["rows", "state", "wanted"]);
  for (let hour = 0; hour < 3; hour++) await sim.skip(HOUR_MS);
  expect(sim.volume().backups).toHaveLength(3);
});

it.each([
  ["backup", 'fleet_volume_failed{volume="rows",machine="m1",step="backup"} 1'],
  ["upload", 'fleet_volume_failed{volume="rows",machine="m1",step="off_site"} 1'],
  ["trial", 'fleet_volume_failed{volume="rows",machine="m1",step="restore_test"} 1'],
  ["save-state", 'fleet_state_failed{step="off_site"} 1'],
])("reports a failing %s, and clears the alert when a retry succeeds", async (type, metric) => {
  const { sim, problems, breakTask } = await start([DATABASE], OFF_SITE);
  await sim.skip(HOUR_MS);
  breakTask(type);
  await sim.skip(9 * DAY_MS);
  expect(problems()).toContain("the disk is full");
  expect(formatVolumeMetrics(sim.situation)).toContain(metric);
  expect(formatVolumeMetrics(sim.situation)).toContain(metric.replace("failed", "overdue"));
  breakTask("");
  await sim.skip(type === "trial" ? DAY_MS : 15 * MINUTE_MS);
  // A recovery knows the new backup only when the state has been saved, too.
  await sim.skip(MINUTE_MS);
  expect(problems()).toBe("");
});

it("repairs both repositories once, after a restore test has met damaged data", async () => {
  const { sim, backUp } = await start([DATABASE], OFF_SITE);
  sim.disks.onTask = ({ task }) => {
    if (task.type === "restore") throw new Error("the repository is damaged");
    return 10;
  };
  await sim.skip(9 * DAY_MS);
  sim.disks.onTask = () => 10;
  sim.disks.history.length = 0;
  await backUp();
  await backUp();
  const repairs = sim.disks.history.flatMap(({ task }) => ("damaged" in task && task.damaged?.length ? task.type : []));
  expect(repairs).toEqual(["open-repositories", "upload"]);
});

it("alerts on the age of the last backup when none is even attempted", async () => {
  const { sim, backUp, problems } = await start([DATABASE]);
  await backUp();
  sim.fleet.machines[0]?.kill();
  await sim.fleet.run(10_000);
  await sim.skip(2 * DAY_MS);
  expect(problems()).toContain("volume rows: its last backup was 2d ago");
});

it("waits two minutes for the server with the only backups, and then uses another one", async () => {
  const { sim, backUp } = await start([{ ...DATABASE, backup: { cron: "*/10 * * * *", zone: "UTC" } }]);
  await backUp();
  sim.fleet.machines[1]?.kill();
  await sim.fleet.run(10_000);
  await sim.skip(MINUTE_MS);
  expect(sim.volume().servers).toEqual(["m2"]);
  await expect(sim.submit((now) => orderRestore(now, "rows", {}))).rejects.toThrow("only on a server that is offline");
  await sim.skip(2 * MINUTE_MS);
  expect(sim.volume().servers).toEqual(["m2", "m3"]);
  sim.removed.push("m2");
  sim.rejoined.push("m2");
  await sim.skip(0);
  expect(sim.volume().backups).toHaveLength(2);
  sim.rejoined.pop();
  await sim.skip(0);
  expect(sim.volume().backups.map(({ serverId }) => serverId)).toEqual(["m3"]);
});

it("restores an inconsistent backup only by its id", async () => {
  const { sim, backUp, problems } = await start([DATABASE]);
  sim.disks.inconsistency = "files have changed";
  expect(await backUp()).toContain("is inconsistent: files have changed");
  expect(problems()).toContain("inconsistent");
  await expect(sim.submit((now) => orderRestore(now, "rows", { atMs: 0 }))).rejects.toThrow(
    "no consistent backup up to 1970",
  );
  await expect(sim.submit((now) => orderRestore(now, "rows", { backup: "x" }))).rejects.toThrow("no backup x");
  expect(await sim.command((now) => orderRestore(now, "rows", { backup: sim.volume().backups[0]?.id }))).toContain(
    "ready on m1",
  );
});

it("says how to restore a service with a volume that has no backup, and quotes names in the commands that it suggests", async () => {
  const { sim, backUp } = await start([
    { ...DATABASE, text: 'ExecStartPre=docker run -v "/srv/My Books:/books" image' },
  ]);
  await backUp();
  await expect(sim.submit((now) => orderRestore(now, "db", {}))).rejects.toThrow("name that volume");
  await expect(sim.submit((now) => orderRestore(now, "/srv/My Books", {}))).rejects.toThrow(
    "backup list '/srv/My Books'",
  );
});

it("falls back to the off-site copy, which a worker gets through a server", async () => {
  const { sim, backUp, count } = await start([{ ...DATABASE, text: "[X-Fleet]\nMachineID=m4" }], OFF_SITE);
  await backUp();
  sim.disks.repositories.delete(`${sim.volume().servers[0]} ${sim.volume().id}`);
  const fetched = count("fetch");
  expect(await sim.command((now) => orderRestore(now, "db", {}))).toContain("ready on m4");
  expect(count("fetch")).toBe(fetched + 1);
});

it("backs up before and after a new image or a migration job, and only then", async () => {
  const { sim, count } = await start([DATABASE]);
  await sim.complete({ ...DATABASE, version: 2 });
  expect(count("backup")).toBe(0);
  const pid = sim.fleet.machines[0]?.manager.pid("db@1.service");
  sim.disks.onTask = ({ task }) => (task.type === "backup" ? 60_000 : 10);
  const files = [
    { ...DATABASE, version: 3, image: "db:3" },
    { name: "migrate", version: 1, isJob: true as const, after: ["db"] },
  ];
  await sim.fleet.drive(sim.deploy(files));
  await sim.fleet.run(50_000);
  expect(sim.fleet.machines[0]?.manager.pid("db@1.service")).toBe(pid);
  expect(sim.view.get("service", "migrate")?.backup?.isPending).toBe(true);
  const record = await sim.complete(...files);
  await sim.settle();
  expect([record?.phase, sim.volume().backups.map(({ isAfterDeploy }) => isAfterDeploy)]).toEqual([
    "deployed",
    [undefined, true],
  ]);
  expect(record && describeDeployBackup(sim.view, record)?.restoreCommands).toEqual([
    `fleetctl backup restore default --id ${sim.volume().backups[0]?.id}`,
  ]);
});

it("backs up the database before a new image of an application that needs it, even through another service", async () => {
  const { sim, count } = await start([DATABASE]);
  const define = (name: string, version: number, after: string[]) => ({
    name,
    version,
    image: `${name}:${version}`,
    after,
  });
  await sim.complete(define("web", 1, ["pooler"]), define("pooler", 1, ["db"]), define("other", 1, []));
  await sim.settle();
  expect(count("backup")).toBe(2);
  await sim.complete(define("other", 2, []));
  expect(count("backup")).toBe(2);
  expect([(await sim.complete(define("web", 2, ["pooler"])))?.phase, count("backup")]).toEqual(["deployed", 4]);
});

it("keeps the backup from before a failed migration until a deploy has succeeded", async () => {
  const { sim } = await start([DATABASE]);
  const migrate = (version: number, behaviour?: "fail") =>
    sim.complete({ name: "migrate", version, isJob: true, after: ["db"], behaviour });
  const listIds = () => sim.volume().backups.map(({ id }) => id);
  await sim.skip(HOUR_MS);
  await migrate(1);
  await migrate(2, "fail");
  const good = listIds().at(-1);
  for (let attempt = 0; attempt < 12; attempt++) await migrate(2, "fail");
  for (let day = 0; day < 4; day++) await sim.skip(DAY_MS);
  const record = await migrate(2, "fail");
  expect(listIds()).toContain(good);
  expect(record?.protectedBackups).toHaveLength(10);
  expect(record && describeDeployBackup(sim.view, record)?.firstRestoreCommands).toEqual([
    `fleetctl backup restore rows --id ${good}`,
  ]);
  expect((await migrate(3))?.phase).toBe("deployed");
  await sim.skip(DAY_MS);
  expect(listIds()).not.toContain(good);
});

it.each([
  [{}, "deployed"],
  [{ isConfigured: true }, "reverted"],
])("with the settings %j, a deploy whose backup fails is %s", async (settings, phase) => {
  const { sim, breakTask } = await start([DATABASE], settings);
  const next = { ...DATABASE, version: 2, image: "db:2" };
  breakTask("backup");
  expect(await sim.complete(next)).toMatchObject({
    phase,
    backup: { error: expect.stringContaining("the disk is full") },
  });
  expect(sim.fleet.machines[0]?.manager.calls.includes("stop db@1.service")).toBe(phase === "deployed");
  await sim.fleet.drive(sim.deploy([next], { skipsBackup: true }));
  expect(await sim.complete(next)).toMatchObject({ phase: "deployed" });
});

it("removes only an unused volume, and keeps its backups until they are named", async () => {
  const { sim, backUp } = await start([DATABASE], OFF_SITE);
  const remove = (scope: "volume" | "everything") => sim.command((now) => orderRemoval(now, "rows", { scope }));
  await backUp();
  await sim.complete({ ...DATABASE, replicas: 0 });
  await expect(remove("volume")).rejects.toThrow("rows is used by db@1");
  const writes = [{ type: "delete", key: sim.view.key("service", "db") } as const];
  await sim.fleet.drive(sim.fleet.writer.attempt(() => ({ conditions: [], writes, then: undefined })));
  await sim.skip(400 * DAY_MS);
  expect(sim.disks.directories.size).toBe(1);
  expect(await remove("volume")).toContain("Its backups are kept");
  expect([sim.disks.directories.size, [...sim.view.fleet.pins()]]).toEqual([0, []]);
  expect(await backUp()).toBeUndefined();
  expect(await sim.command((now) => orderRestore(now, "rows", { machineId: "m3" }))).toContain("now on m3");
  expect(await remove("everything")).toBe("deleted");
  expect([...sim.disks.repositories.values()].flatMap((one) => [...one])).toEqual([]);
  expect(sim.view.all("volume").size).toBe(0);
});

it("restores lost volumes without writing to the old location, and lets the operator keep the data of a machine that has survived", async () => {
  const others = ["files", "cache"].map((name) => ({
    ...DATABASE,
    name,
    mounts: { "/data": name },
    backup: name !== "cache",
  }));
  const { sim, backUp, count, problems } = await start([DATABASE, ...others], OFF_SITE);
  await backUp();
  const lost = ["rows", "cache"].map((name) => sim.volume(name).machineId);
  for (const machine of sim.fleet.machines) if (lost.includes(machine.id)) machine.kill();
  await sim.fleet.run(10_000);
  await sim.decide(({ view, nowMs }, change) => {
    const settings = view.single("backup");
    change.updateVolumes([...view.all("volume").keys()], markLost);
    if (settings)
      change.putSingle("backup", {
        ...suspend(settings),
        recovery: { clusterId: "", waitUntilMs: nowMs + 10 * MINUTE_MS },
      });
  });
  const uploads = count("upload");
  await sim.settle();
  expect(listPinnedWithoutData(sim.situation)).toEqual([]);
  expect(problems("warning")).toMatch(/waits for a machine named m.*backup resume/s);
  // `--from-backup` keeps waiting for a volume that is due, however long the controller takes to begin.
  const listDue = (laterMs: number) =>
    describeVolumes({ ...sim.situation, nowMs: sim.situation.nowMs + laterMs }).flatMap(({ name, isRestoreDue }) =>
      isRestoreDue ? name : [],
    );
  expect([listDue(0), listDue(10 * MINUTE_MS)]).toEqual([[], ["rows"]]);
  expect(await sim.command((now) => orderUndo(now, "files", {}))).toMatch(/^continues with the data on m/);
  await sim.skip(10 * DAY_MS);
  expect(["db", "files", "cache"].map((name) => sim.fleet.hosts(`${name}@1.service`).length)).toEqual([1, 1, 0]);
  expect(problems()).toContain("cache has no backup");
  await backUp();
  expect([count("install"), count("upload")]).toEqual([1, uploads]);
});

it("switches to a new location only after all servers have reached it, and copies the backups there", async () => {
  const { sim, backUp, breakTask } = await start([DATABASE]);
  const [location] = OFF_SITE.locations;
  const configure = () => sim.command(() => [{ kind: "configure", volumes: [], request: { settings: { location } } }]);
  await backUp();
  breakTask("check-location");
  expect([await configure(), sim.view.single("backup")?.location]).toEqual([
    expect.stringContaining("failed"),
    undefined,
  ]);
  breakTask("");
  expect([await configure(), sim.volume().backups[0]?.location]).toEqual(["off-site copies go to s3:bucket", "s3"]);
  const settings = sim.view.single("backup");
  const change = (to: Parameters<typeof changeSettings>[2]) => settings && changeSettings(sim.situation, settings, to);
  expect(change({ location: location && { ...location, id: "new credentials" } })?.locations).toMatchObject([
    { id: "s3" },
    { id: "new credentials" },
  ]);
  expect(change({ location: null, serverId: null })).toMatchObject({ location: undefined, locations: [location] });
  expect(change({ retention: { daily: 30 } })).toMatchObject({ location: "s3", retention: { daily: 30, weekly: 4 } });
});

it("lets the server that saves the state off-site write the note at the previous location", async () => {
  const { sim } = await start([DATABASE], OFF_SITE);
  const location = OFF_SITE.locations.map((one) => ({ ...one, id: "next", url: "s3:other" }))[0];
  await sim.command(() => [{ kind: "configure", volumes: [], request: { settings: { location } } }]);
  await sim.skip(HOUR_MS);
  const tasks = sim.disks.history.map(({ task }) => task);
  expect(tasks).toContainEqual({ type: "save-state", location: "next", predecessors: ["s3"] });
  expect(sim.view.single("backup")?.locations[0]?.successorNote).toBeDefined();
});

it("tells a deploy about backups and reboots, and the machine about the service", async () => {
  const { sim } = await start([
    { ...DATABASE, backupLive: ["/data/uploads", "/other", "/data/../x"] },
    { version: 1, after: ["db"] },
  ]);
  const notes = (file: Partial<SimService>) =>
    describeProtection(sim.view, proposalOf({ ...DATABASE, name: "new", ...file })).join("\n");
  expect(notes({})).toMatch(/^daily backups go to another server; none leaves.*\nit will be down .* Migrate=true/);
  expect(notes({ name: "db", migrate: true })).toMatch(/^daily backups go to another server.*$/);
  expect(notes({ backup: false, replicas: 3, mounts: { "/data": "rows.%i" } })).toBe("");
  expect(notes({ mounts: {}, declared: [] })).toBe("");
  expect(notes({ isGlobal: true })).toContain("not backed up");
  expect(notes({ mounts: {}, text: "ExecStartPre=docker run -v /srv:/a -v own:/b image" })).toMatch(
    /\/srv is not backed up; set Backup=true.*\ndocker:own is not/,
  );
  expect(notes({ mounts: {}, text: "ExecStartPre=docker run -v /srv/50%%:/a image" })).toContain("contains % or $");
  expect(describeUsers(sim.view, [sim.volume()])).toMatchObject([
    { livePaths: ["/var/lib/rkt/volumes/rows/uploads"], hasDependencies: false },
  ]);
});

it("backs up the volume of a unit that is never seen running, as when a timer starts it", async () => {
  const { sim } = await start([{ version: 1 }]);
  sim.disks.directories.set("m2 /var/lib/dumps", 1);
  await sim.fleet.submit("dump.service", "StateDirectory=dumps\n[X-Fleet]\nMachineID=m2\nBackup=true", "loaded");
  await sim.settle();
  await sim.skip(HOUR_MS);
  expect(sim.volume("dumps").backups).toHaveLength(1);
});

it("lets no deploy wait for a slow upload, and prunes the server while uploads fail", async () => {
  const { sim, count, breakTask } = await start([DATABASE], OFF_SITE);
  sim.disks.onTask = ({ task }) => (task.type === "upload" ? HOUR_MS : 10);
  for (const version of [2, 3])
    expect((await sim.complete({ ...DATABASE, version, image: `db:${version}` }))?.phase).toBe("deployed");
  breakTask("upload");
  expect(await sim.command((now) => orderRestore(now, "rows", {}))).toContain("ready on m1");
  await sim.skip(8 * DAY_MS);
  expect(count("prune")).toBeGreaterThan(0);
});
