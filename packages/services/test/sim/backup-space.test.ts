// Backups on disks that are nearly full. A simulated server with a capacity of N can store N snapshots, and wants to keep room for two more.
import { expect, it, onTestFinished } from "vitest";
import { orderBackups, orderRestore } from "../../src/backups/core/orders.ts";
import { DAY_MS, HOUR_MS, MINUTE_MS } from "../../src/backups/core/policy.ts";
import { removeBackup } from "../../src/backups/core/remove-backup.ts";
import { changeSettings, suspend } from "../../src/backups/core/settings.ts";
import { describeBackupStatus } from "../../src/backups/describe.ts";
import { DATABASE, OFF_SITE, SimVolumes } from "../../src/testing/sim-volumes.ts";

const NO_ROOM = "not enough room on the disk of /var/lib/rkt";
const FULL = "the disk is too full. Free some space on it";
const onMachine = (id: string, name = "db", volume = "rows") => ({
  ...DATABASE,
  name,
  mounts: { "/data": volume },
  text: `[X-Fleet]\nMachineID=${id}`,
});

async function start(...args: Parameters<typeof SimVolumes.start>) {
  const sim = await SimVolumes.start(...args);
  onTestFinished(() => sim[Symbol.asyncDispose]());
  const { disks } = sim;
  return {
    sim,
    backUp: (name = "rows") => sim.command((now) => orderBackups(now, "backup", [name])),
    restore: (request = {}) => sim.command((now) => orderRestore(now, "rows", request)),
    stored: (place: string, name = "rows") => [...(disks.repositories.get(`${place} ${sim.volume(name).id}`) ?? [])],
    recorded: () => sim.volume().backups.map(({ snapshot }) => snapshot),
    errors: () => describeBackupStatus(sim.situation).problems.filter(({ severity }) => severity === "error"),
    /** Sets the capacities of m1, m2 and m3. The servers notice that within a minute. */
    setCapacities: (...capacities: number[]) => {
      for (const [i, capacity] of capacities.entries()) disks.capacities.set(`m${i + 1}`, capacity);
    },
    awaitReports: () => sim.fleet.run(MINUTE_MS).then(() => sim.settle()),
    failTasks: (errors: Record<string, string>) => {
      disks.onTask = ({ task }) => {
        if (task.type in errors) throw new Error(errors[task.type]);
        return 10;
      };
    },
  };
}

it("goes straight off-site when a cache turns out to be full, and tests and restores from there", async () => {
  const { sim, backUp, restore, stored, recorded, errors, setCapacities } = await start([onMachine("m1")], OFF_SITE);
  setCapacities(0, 0, 0);
  expect(await backUp()).toContain("off-site only");
  expect([stored("m2"), stored("m3"), stored("off-site")]).toEqual([[], [], recorded()]);
  sim.disks.history.length = 0;
  for (let day = 0; day < 3; day++) await sim.skip(DAY_MS);
  // By now the servers have reported their room, so nothing is tried in vain.
  expect(sim.disks.history.flatMap(({ task }) => (task.type === "backup" ? task.location : []))).toEqual([
    "s3",
    "s3",
    "s3",
  ]);
  await sim.skip(HOUR_MS);
  expect([sim.volume().backups.some(({ tested }) => tested), errors()]).toEqual([true, []]);
  expect(await restore()).toContain("ready on m1");
});

it("lets the oldest copies give way, but none that is not off-site", async () => {
  const { sim, backUp, stored, recorded, setCapacities, awaitReports, failTasks } = await start([onMachine("m1")], {
    ...OFF_SITE,
    serverId: "m2",
  });
  for (let i = 0; i < 4; i++) await backUp();
  setCapacities(9, 5);
  await awaitReports();
  expect([stored("m2"), stored("off-site")]).toEqual([recorded().slice(2), recorded()]);
  failTasks({ upload: "no answer", "open-off-site": "no answer" });
  // The location is down, so the backup uses the room that the server would rather keep.
  expect(await backUp()).toContain("copying off-site failed");
  setCapacities(9, 0);
  await awaitReports();
  expect(stored("m2")).toEqual(recorded().slice(3));
  failTasks({});
  await sim.skip(15 * MINUTE_MS);
  await sim.skip(15 * MINUTE_MS);
  expect([stored("m2"), stored("off-site")]).toEqual([[], recorded()]);
});

it("finds room for a worker's volume on another server, or by emptying a cache, and never gives the worker a location", async () => {
  const { sim, backUp, stored, setCapacities, failTasks } = await start(
    [onMachine("m4"), onMachine("m2", "files", "files")],
    OFF_SITE,
  );
  await backUp("files");
  expect(stored("m1", "files")).toHaveLength(1);
  setCapacities(1, 0, 0);
  expect(await backUp()).toContain("is on m1 and off-site");
  expect([stored("m1", "files"), stored("off-site", "files").length]).toEqual([[], 1]);
  setCapacities(0, 0, 9);
  expect(await backUp()).toContain("is on m3 and off-site");
  setCapacities(0, 0, 0);
  expect(await backUp()).toContain(`${FULL}. The backup of a worker's volume must fit on a server`);
  expect(["m1", "m2", "m3"].flatMap((id) => stored(id))).toEqual([]);
  failTasks({ fetch: NO_ROOM });
  expect(await sim.command((now) => orderBackups(now, "test", ["rows"]))).toContain("files only: there is no room");
  expect(
    sim.disks.history.filter(({ machineId, task }) => machineId === "m4" && JSON.stringify(task).includes("s3")),
  ).toEqual([]);
});

it("recovers from a full disk without a location as soon as the retention is lowered, but not while it is suspended", async () => {
  const { sim, backUp, stored, recorded, setCapacities } = await start([onMachine("m1")], { serverId: "m2" });
  const changeTo = (make: typeof suspend) =>
    sim.decide(({ view }, change) => {
      const settings = view.single("backup");
      if (settings !== undefined) change.putSingle("backup", make(settings));
    });
  setCapacities(9, 4);
  for (let i = 0; i < 4; i++) await backUp();
  expect(await backUp()).toContain(`${FULL}. Keep fewer backups`);
  expect(stored("m2")).toEqual(recorded());
  await changeTo((old) => suspend(changeSettings(sim.situation, old, { retention: { hourly: 0, daily: 1 } })));
  await sim.skip(30 * DAY_MS);
  expect(stored("m2")).toHaveLength(4);
  await expect(sim.decide((now, change) => removeBackup(now, change, "rows", "any"))).rejects.toThrow("backup resume");
  await changeTo((old) => ({ ...old, isSuspended: undefined }));
  expect(await backUp()).toContain("is on m2");
});

it("frees the space at once after a change of the retention, and deletes a single backup", async () => {
  const { sim, backUp, stored, recorded } = await start([onMachine("m1")], { ...OFF_SITE, serverId: "m2" });
  const remove = (id = "") => sim.decide((now, change) => removeBackup(now, change, "rows", id));
  await backUp();
  await expect(remove(sim.volume().backups[0]?.id)).rejects.toThrow("the only backup");
  await expect(remove("typo")).rejects.toThrow("rows has no backup typo");
  for (let i = 0; i < 5; i++) await backUp();
  await remove(sim.volume().backups[2]?.id);
  await sim.settle();
  expect([recorded().length, stored("m2"), stored("off-site")]).toEqual([5, recorded(), recorded()]);
  await sim.decide((now, change) => {
    const settings = now.view.single("backup");
    if (settings !== undefined) change.putSingle("backup", changeSettings(now, settings, { retention: { hourly: 0 } }));
  });
  await sim.settle();
  expect([recorded().length < 5, stored("m2"), stored("off-site")]).toEqual([true, recorded(), recorded()]);
});

it("restores in place only when asked, and deletes nothing before the present data is saved and read back", async () => {
  const { sim, backUp, restore, stored, errors, failTasks } = await start([onMachine("m1")], OFF_SITE);
  await backUp();
  const backup = sim.volume().backups[0]?.id;
  failTasks({ "check-target": NO_ROOM });
  expect(await restore()).toContain("Add --in-place");
  for (const type of ["verify", "open-off-site", "backup"]) {
    failTasks({ [type]: "no answer" });
    expect(await restore({ isInPlace: true, backup })).toContain("no answer");
    await sim.fleet.until("the service runs", () => sim.fleet.hosts("db@1.service").length === 1);
  }
  expect(sim.disks.history.filter(({ task }) => task.type === "remove")).toEqual([]);

  failTasks({ restore: "no answer" });
  expect(await restore({ isInPlace: true, backup })).toContain("The service stays stopped");
  const saved = sim.volume().backups.at(-1);
  expect(stored("off-site")).toContain(saved?.snapshot);
  await sim.skip(HOUR_MS);
  expect([sim.fleet.hosts("db@1.service"), errors()[0]?.message]).toEqual([
    [],
    expect.stringContaining(`in the backup ${saved?.id}`),
  ]);
  failTasks({});
  expect(await restore({ isInPlace: true, backup })).toContain("ready on m1");
  expect(await restore({ isInPlace: true, backup: saved?.id })).toMatch(/ready on m1.*--in-place --id/);
  expect(sim.volume().oldCopies).toEqual([]);
});
