// A revert must not leave behind what new code, or another user of its volume, has written.
import { expect, it } from "vitest";
import { start, web, worker } from "./release-stories.ts";

it("pauses instead of reverting once new code has served from a new volume", async () => {
  const data = { mounts: { "/data": "data" }, minReadyMs: 60_000 };
  const { sim, user, finish, read, crash } = await start([web(1)]);
  await user.deploy([web(2, data)]);
  await sim.fleet.until("the new code has served", () => read()?.served !== undefined);
  crash("shop-web@1.service");
  await user.settle();
  expect(read()).toMatchObject({ phase: "paused", wanted: { revision: 2 } });
  await finish(user.deploy([web(3, { ...data, behaviour: "fail" })]));
  expect(read()).toMatchObject({ phase: "reverted", wanted: { revision: 2 } });
});

it("lets only one version serve when a service gives up its volume, and does not return to it", async () => {
  const { sim, user, read, crash, listRunning } = await start([web(1, { mounts: { "/data": "data" } })]);
  await user.deploy([web(2, { minReadyMs: 60_000 })], { forgetData: ["data"] });
  await sim.fleet.until("the new code has served", () => read()?.served !== undefined);
  expect(await listRunning()).toBe("v2");
  crash("shop-web@1.service");
  await user.settle();
  expect(read()).toMatchObject({ phase: "paused", wanted: { revision: 2 } });
});

it.for([false, true])(
  "does not return one of two services to the volume that both have left (idle: %s)",
  async (isIdle) => {
    const createFile = (version: number, volume: string, behaviour?: "fail") => {
      const mounts = { "/data": volume };
      return [web(version, { mounts, behaviour }), worker(1, { mounts })];
    };
    const { user, finish, read } = await start(createFile(1, "old"));
    if (isIdle) await finish(user.call("scale", { replicas: 0 }, "shop-web"));
    await finish(user.deploy(createFile(2, "new", "fail"), { forgetData: ["old"] }));
    if (isIdle) await finish(user.call("scale", { replicas: 1 }, "shop-web"));
    expect(read()).toMatchObject({ phase: "paused", wanted: { writes: [expect.stringMatching(/new$/)] } });
    await finish(user.deploy(createFile(3, "new", "fail")));
    expect(read()).toMatchObject({ phase: "paused", wanted: { writes: [expect.stringMatching(/new$/)] } });
    await finish(user.deploy(createFile(4, "new")));
    expect(read()?.phase).toBe("deployed");
  },
);

it("reverts to paused code that has recovered and served from its volume", async () => {
  const data = { mounts: { "/data": "data" }, minReadyMs: 60_000 };
  const { sim, user, finish, read, crash, listRunning } = await start([web(1, data)]);
  await user.deploy([web(2, data)], { mayRevert: false });
  await sim.fleet.run(30_000);
  crash("shop-web@1.service");
  await user.settle();
  expect([read()?.phase, read()?.served]).toEqual(["paused", undefined]);
  const machine = sim.fleet.machines.find(({ id }) => id === sim.view.fleet.unit("shop-web@1.service")?.target);
  // This is what Restart= does.
  await sim.fleet.drive(machine?.manager.start("shop-web@1.service") ?? Promise.reject());
  await sim.fleet.run(30_000);
  await finish(user.deploy([web(3, { ...data, behaviour: "fail" })]));
  expect(await listRunning()).toBe("v2");
});

it("does not return to the earlier volume after a one-off command has used the new one", async () => {
  const { user, finish, read } = await start([web(1, { mounts: { "/data": "old" } })]);
  await finish(user.call("scale", { replicas: 0 }, "shop-web"));
  await finish(user.deploy([web(2, { mounts: { "/data": "new" }, behaviour: "fail" })], { forgetData: ["old"] }));
  await finish(user.call("runCommand", { command: ["import"] }, "shop-web"));
  await finish(user.call("scale", { replicas: 1 }, "shop-web"));
  expect(read()).toMatchObject({ phase: "paused", wanted: { writes: [expect.stringMatching(/new$/)] } });
});

it.for([
  ["database", { after: ["mysql"] }, "does not use shop-pg"],
  ["volume", { mounts: { "/data": "sqlite" } }, "would return to the volume sqlite"],
] as const)(
  "does not take a cache that a rollback gives up as consent to the earlier %s",
  async ([, first, refusal]) => {
    const databases = ["mysql", "pg"].map((name) => ({ name, version: 1, mounts: { "/data": name } }));
    const { user, finish } = await start([...databases, web(1, first)]);
    const second = web(2, { after: ["pg"], mounts: { "/cache": "cache" } });
    await finish(user.deploy([...databases, second], { forgetData: ["sqlite"] }));
    await expect(user.call("rollbackProject", { forgetData: ["cache"] }, "shop")).rejects.toThrow(refusal);
  },
);
