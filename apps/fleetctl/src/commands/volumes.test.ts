import { eventually } from "@keelson/testkit";
import { beforeEach, expect, it } from "vitest";
import { IDS, ok, TestFleet } from "../testing.ts";

const fleet = new TestFleet();
const fleetctl = fleet.fleetctl.bind(fleet);
const running = () => fleet.managers.map((manager) => manager.running());
const refusal = (text: string) => ({ exitCode: 1, stderr: expect.stringContaining(text) });

/** The directories on each machine. */
let disks: Set<string>[];
let volume: string;

beforeEach(async ({ task }) => {
  // Pins outlive the units of a test.
  volume = `/var/lib/rkt/volumes/data${task.id}`;
  disks = IDS.map(() => new Set());
  for (const [i, manager] of fleet.managers.entries())
    Object.assign(manager, { hasPath: async (path: string) => disks[i]?.has(path) });
  for (const name of ["db", "backup"])
    fleet.files[`${name}.container`] = `[Container]\nImage=a.b/c:1\nVolume=data${task.id}:/data\n`;
  disks[0]?.add(volume);
  await fleetctl("start db.container");
  await eventually(() =>
    fleet.fleets.every(({ registry }) => registry.view.createdVolumes("db.service", IDS[0] ?? "").length > 0),
  );
});

it("a drain stops a container with a volume, and uncordon starts it again there", async () => {
  expect(await fleetctl("drain 113f")).toEqual(
    ok("Unit db.service has stopped until uncordon: its volumes are on this machine\nMachine 113f16a7... drained\n"),
  );
  expect((await fleetctl("why db.service")).stdout).toContain(`volume ${volume} is on Machine(${IDS[0]})`);
  expect(running()).toEqual([[], []]);
  await fleetctl("uncordon 113f");
  await expect.poll(running).toEqual([["db.service"], []]);
});

it("move needs the volume on the other machine, and takes the units that share it along", async () => {
  await fleetctl("start backup.container");
  expect(await fleetctl("move db.service 2222")).toMatchObject(refusal("unload them first"));
  await fleetctl("unload backup.service");
  expect(await fleetctl("move db.service 2222")).toMatchObject(refusal(`lacks volumes of unit db.service: ${volume}`));
  expect(running()).toEqual([["db.service"], []]);
  disks[1]?.add(volume);
  expect(await fleetctl("move db.service 2222")).toMatchObject({ exitCode: 0 });
  await fleetctl("start backup.service");
  expect(running().map((names) => names.toSorted())).toEqual([[], ["backup.service", "db.service"]]);
});

it("a container does not start after its volume is lost, also under another name, until the data is forgotten", async () => {
  await fleetctl("destroy db.service");
  disks[0]?.clear();
  await fleetctl("start --no-block backup.container");
  await expect.poll(async () => (await fleetctl("why backup.service")).stdout).toContain(`volume ${volume} is gone`);
  expect(running()).toEqual([[], []]);
  expect(await fleetctl("move --forget-data backup.service 113f")).toMatchObject({ exitCode: 0 });
  expect(running()).toEqual([["backup.service"], []]);
});
