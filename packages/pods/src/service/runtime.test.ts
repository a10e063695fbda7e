import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { readBootId } from "@keelson/host/proc";
import { buildLayer, makeTar } from "@keelson/oci/testing";
import { type TempDir, tempDir } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { podLayout } from "../core/pod-files.ts";
import { parseRunArguments } from "../core/run-arguments.ts";
import type { Phase, RunRecord } from "../core/state.ts";
import { digest, planOf, testImageConfig } from "../core/testing.ts";
import { containerId } from "../core/unit-names.ts";
import { updateTargets } from "./auto-update.ts";
import type { ImageSource } from "./images.ts";
import type { PrepareOptions } from "./prepare.ts";
import { ownProcess } from "./process.ts";
import { PodRuntime } from "./runtime.ts";
import type { ServiceManager } from "./systemd.ts";

const NOW = { graceMs: 0, preparedMs: 0, isMarkOnly: false };
const RECORD = { mode: "foreground", services: { one: "web.service" }, startedAtMs: 1 } as const;
const RUNNING: RunRecord = { ...RECORD, bootId: readBootId(), process: ownProcess() };
const UNIT: RunRecord = { ...RUNNING, mode: "unit" };
const ENDED: RunRecord = { ...RECORD, bootId: "earlier" };

const AUTO_UPDATE = "--annotation=io.containers.autoupdate=registry";

let directory: TempDir;
let warnings: string[];
beforeEach(async () => {
  directory = await tempDir("runtime");
  warnings = [];
});
afterEach(async () => await directory[Symbol.asyncDispose]());

const NO_IMAGES: ImageSource = {
  get: () => Promise.reject(new Error("no images")),
  pull: () => Promise.reject(new Error("no registry")),
};

/** Opens a runtime whose systemd has no services. `onShow` is called when systemd is asked for them. */
async function open(onShow: () => Promise<unknown> = async () => {}, images = NO_IMAGES): Promise<PodRuntime> {
  const services: ServiceManager = {
    show: async () => await onShow().then(() => new Map()),
    start: async () => {},
    stop: () => Promise.reject(new Error("systemd does not answer")),
    setProperties: async () => {},
  };
  return await PodRuntime.open({
    images,
    services,
    directory: directory.join("rkt"),
    runDirectory: directory.join("run"),
    logger: { ...silentLogger, warn: (message) => void warnings.push(message) },
  });
}

/** Creates a pod in `phase`. */
async function create({ pods }: PodRuntime, phase: Phase, record = RUNNING, apps = ["one"]): Promise<string> {
  const uuid = crypto.randomUUID();
  const path = await pods.begin(uuid);
  await pods.write(
    path,
    podLayout(planOf(["--net=none", ...apps], { uuid }), { podDirectory: pods.path("run", uuid) }),
  );
  await pods.writeRunRecord(path, record);
  if (phase === "prepare") return uuid;
  // The process that prepared it has ended.
  await rm(join(path, "preparing.json"));
  await pods.move(uuid, "prepare", phase);
  return uuid;
}

it.each(["prepare", "prepared"] as const)(
  "does not collect a pod that leaves the phase %s meanwhile",
  async (phase) => {
    const runtime = await open();
    const uuid = await create(runtime, phase);
    const before = await runtime.pods.list();
    await runtime.pods.move(uuid, phase, "run");
    vi.spyOn(runtime.pods, "list").mockResolvedValueOnce(before);
    expect(await runtime.collect(NOW)).toEqual([]);
    expect(await runtime.pods.find(uuid)).toMatchObject({ phase: "run" });
  },
);

it("collects a prepared pod only when the process that prepared it has ended, since rkt run is about to start it", async () => {
  const runtime = await open();
  const uuid = await create(runtime, "prepare");
  await runtime.pods.move(uuid, "prepare", "prepared");
  expect(await runtime.collect(NOW)).toEqual([]);
  await rm(join(runtime.pods.path("prepared", uuid), "preparing.json"));
  await runtime.collect(NOW);
  expect(await runtime.pods.find(uuid)).toBeUndefined();
});

it("neither collects nor removes a pod that is started while systemd is asked", async () => {
  const runtime: PodRuntime = await open(async () => await runtime.pods.move(uuid, "prepared", "run"));
  let uuid = await create(runtime, "prepared");
  expect(await runtime.collect(NOW)).toEqual([]);
  expect(await runtime.pods.find(uuid)).toMatchObject({ phase: "run" });
  uuid = await create(runtime, "prepared");
  await expect(runtime.remove(uuid)).rejects.toThrow("is running: stop it first");
  expect(await runtime.pods.find(uuid)).toMatchObject({ phase: "run" });
});

it("lets one of two processes start a pod, and keeps its record", async () => {
  const runtime = await open();
  const uuid = await create(runtime, "prepared");
  const records = [1, 2].map((startedAtMs) => ({ ...RUNNING, startedAtMs }));
  const results = await Promise.allSettled(records.map((record) => runtime.claim(uuid, record)));
  const winner = results.findIndex(({ status }) => status === "fulfilled");
  expect(results[1 - winner]).toMatchObject({ status: "rejected", reason: { code: "ERR_RUNTIME_POD" } });
  expect((await runtime.status(uuid)).run).toEqual(records[winner]);
});

it("knows the images of a pod that is started meanwhile, and lists no pod that is removed meanwhile", async () => {
  const runtime = await open();
  const uuid = await create(runtime, "prepared", ENDED);
  const before = await runtime.pods.list();
  await runtime.pods.move(uuid, "prepared", "run");
  const stale = vi.spyOn(runtime.pods, "list").mockResolvedValueOnce(before).mockResolvedValueOnce(before);
  expect(await runtime.imagesInUse()).toHaveLength(1);
  const [pod] = await runtime.list();
  expect(pod).toMatchObject({ uuid, state: "exited", apps: [{ name: "one" }] });
  expect(pod?.problem).toBe(undefined);
  await runtime.remove(uuid);
  stale.mockResolvedValueOnce(before);
  expect(await runtime.list()).toEqual([]);
});

it("starts a service although `rkt gc` removes the pod of its earlier run at the same time", async () => {
  const runtime: PodRuntime = await open(async () => {
    if (await runtime.pods.move(uuid, "run", "garbage")) await runtime.remove(uuid);
  });
  const uuid = await create(runtime, "run", ENDED);
  await runtime.forgetEarlierRuns("web.service", "another");
  expect(await runtime.pods.find(uuid)).toBe(undefined);
});

it("forgets the earlier runs of a service, also with several apps, and not those of others", async () => {
  const runtime = await open();
  const records: RunRecord[] = [ENDED, { ...ENDED, mode: "units", startedBy: "web.service" }];
  for (const record of records) await create(runtime, "run", record);
  const other = await create(runtime, "run", { ...ENDED, mode: "units", startedBy: "db.service" });
  await runtime.forgetEarlierRuns("web.service");
  expect((await runtime.list()).map(({ uuid }) => uuid)).toEqual([other]);
});

it("waits for the container of an app that has just been started", async () => {
  const runtime = await open();
  const uuid = await create(runtime, "run");
  const container = directory.join("run/crun", containerId(uuid, "one"));
  const apps = [{ name: "one", isRunning: true, pid: 1, restarts: 0, imageName: "", imageId: "" }];
  const status = vi.spyOn(runtime, "status").mockImplementation(async () => {
    if (status.mock.calls.length === 3) {
      await mkdir(container, { recursive: true });
      await writeFile(join(container, "status"), "{}");
    }
    return { uuid, state: "running", apps, createdAtMs: 1, networks: [] };
  });
  expect(await runtime.runningApp(uuid)).toMatchObject({ app: "one" });
  expect(status).toHaveBeenCalledTimes(3);
});

it("reports a pod that it cannot collect, and collects the others", async () => {
  const runtime = await open();
  const several = await create(runtime, "garbage", ENDED, ["one", "two"]);
  const single = await create(runtime, "garbage", ENDED);
  expect((await runtime.collect(NOW)).map(({ uuid }) => uuid)).toEqual([single]);
  expect(warnings).toEqual(["failed to collect pod"]);
  expect(await runtime.pods.find(several)).toBeDefined();
});

describe("a pod whose image cannot be pulled", () => {
  const name = "registry.example/web:1";
  const refusal = new Error("the registry refuses the pull");
  const unit = { name: "web", arguments: [] };
  const prepare = async (isStored: boolean, options: PrepareOptions, policy = "update") => {
    const erofsPath = directory.join("layer.erofs");
    await writeFile(erofsPath, buildLayer(makeTar([])).bytes);
    const layers = [{ diffId: digest(1), erofsPath }];
    const stored = { id: digest(9), names: [name], config: testImageConfig(), layers };
    const get = async () => await Promise.resolve(isStored ? stored : undefined);
    const images = { get, pull: () => Promise.reject(refusal) };
    const runtime = await open(undefined, images);
    return await runtime.prepare(parseRunArguments([`--pull-policy=${policy}`, "--net=none", name]).request, options);
  };

  it("uses the stored image in a unit with --pull-policy=update, and reports that", async () => {
    expect((await prepare(true, { unit })).apps[0]?.image.id).toBe(digest(9));
    expect(warnings).toEqual([`failed to update the image ${name}, using the stored one`]);
  });

  it("is not prepared in a unit without a stored image", async () => {
    const message = `failed to pull the image ${name}, and none is stored`;
    await expect(prepare(false, { unit })).rejects.toMatchObject({ message, cause: refusal });
  });

  it("is not prepared outside of a unit, nor with --pull-policy=always", async () => {
    await expect(prepare(true, {})).rejects.toBe(refusal);
    await expect(prepare(true, { unit }, "always")).rejects.toBe(refusal);
  });
});

it("updates units although the plan of another one is damaged", async () => {
  const runtime = await open();
  const [damaged, whole] = [
    await create(runtime, "run", UNIT),
    await create(runtime, "run", UNIT, ["one", AUTO_UPDATE]),
  ];
  await writeFile(join(runtime.pods.path("run", damaged), "plan.json"), "{");
  expect((await updateTargets(runtime)).map(({ uuid }) => uuid)).toEqual([whole]);
});
