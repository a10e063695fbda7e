import { ApiError } from "@keelson/fleet/client";
import { eventually } from "@keelson/testkit";
import { beforeEach, expect, it } from "vitest";
import { answerCalls, FAILED, IDS, ok, SUCCEEDED, TestFleet, VOLUME } from "../testing.ts";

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

it("move copies the volumes of a running unit, and uses existing copies only for a stopped one", async () => {
  disks[1]?.add(volume);
  const requests = answerCalls({ moveVolume: () => ({ operations: [SUCCEEDED] }) });
  expect(await fleetctl("move --max-pause 1m db 2222")).toEqual(ok("db: done\n"));
  await fleetctl("stop db");
  expect(await fleetctl("move db 2222")).toMatchObject({
    exitCode: 0,
    stderr: expect.stringContaining("existing copies"),
  });
  expect(requests).toEqual([["moveVolume", { volume: "db.service", machineId: IDS[1], maxPauseMs: 60_000 }]]);
});

it("move takes the volumes of a service that has no unit", async () => {
  const volumes = [VOLUME];
  const requests = answerCalls({
    listServices: () => ({ services: [{ name: "job", project: "default", replicas: [] }] }),
    getService: () => ({ replicas: [], volumes }),
    moveVolume: () => ({ operations: [SUCCEEDED] }),
  });
  for (const name of ["job", "job@1"]) {
    expect(await fleetctl(`move ${name} 2222`)).toEqual(ok("db: done\n"));
    expect(requests.at(-1)).toMatchObject(["moveVolume", { volume: name, machineId: IDS[1] }]);
  }
  expect(await fleetctl("move --forget-data job 2222")).toMatchObject(refusal("leave out --forget-data"));
  volumes.pop();
  expect(await fleetctl("move job 2222")).toMatchObject(refusal("nothing to move"));
});

it("move explains why the cluster cannot copy the volumes", async () => {
  answerCalls({ moveVolume: () => Promise.reject(new ApiError(501, "moves need mTLS")) });
  expect((await fleetctl("move db 2222")).stderr).toMatch(/moves need mTLS\n.*lacks volumes/);
});

it("drain --migrate removes its cordon if a move fails", async () => {
  answerCalls({ moveVolume: () => ({ operations: [FAILED] }) });
  expect(await fleetctl("drain --migrate 113f")).toMatchObject(refusal("db.service could not be moved"));
  expect((await fleetctl("list-machines --no-legend --fields cordon")).stdout).toBe("-\n-\n");
  expect(running()).toEqual([["db.service"], []]);
});

it("drain --migrate moves pinned units, and then the volumes of jobs that are not running", async () => {
  const volumes = [{ ...VOLUME, usedBy: ["job@1.service"] }];
  const moves = [() => fleetctl("move --forget-data db 2222"), async () => volumes.pop()];
  const requests = answerCalls({
    listVolumes: () => ({ volumes }),
    async moveVolume() {
      await moves.shift()?.();
      return { operations: [SUCCEEDED] };
    },
  });
  const result = await fleetctl("drain --migrate 113f");
  await fleetctl("uncordon 113f");
  expect(result).toEqual(ok("db: done\ndb: done\nMachine 113f16a7... drained\n"));
  expect(requests.filter(([call]) => call === "moveVolume").map(([, input]) => input)).toEqual([
    { volume: "db.service" },
    { volume: "v1" },
  ]);
});
