// Which advice a deploy gives and records, through the real handlers.

import type { Definition } from "@keelson/service-records/schemas";
import { expect, it, onTestFinished } from "vitest";
import { defineService, SimOperator } from "../../src/testing/sim-operator.ts";
import { type SimService, SimServices } from "../../src/testing/sim-services.ts";

const BACKUPS = expect.stringContaining("daily backups");
const REBOOTS = expect.stringContaining("reboots");
const NO_SURGE = expect.stringContaining("no surge replica");

function define(changes: Partial<SimService> = {}, advice: string[] = []): Definition {
  return { ...defineService({ name: "db", version: 1, replicas: 1, mounts: { "/data": "db" }, ...changes }), advice };
}

async function start() {
  const sim = new SimServices(2);
  onTestFinished(() => sim[Symbol.asyncDispose]());
  const user = await SimOperator.open(sim);
  async function deploy(service: Definition, isDryRun = false) {
    const { changes, warnings } = await user.call("deploy", { services: [service], isDryRun });
    await user.settle();
    return { ...changes[0], warnings };
  }
  return { user, deploy, read: () => user.call("getService", {}, define().name) };
}

it("gives each piece once, and all of them in a dry run", async () => {
  const { deploy } = await start();
  expect((await deploy(define(), true)).notes).toEqual([BACKUPS, REBOOTS]);
  expect((await deploy(define())).notes).toEqual([BACKUPS, REBOOTS]);
  expect((await deploy(define())).notes).toEqual([]);
  expect((await deploy(define({ version: 2 }))).notes).toEqual([NO_SURGE]);
  expect((await deploy(define({ version: 2 }))).notes).toEqual([]);
  expect((await deploy(define({ version: 3 }))).notes).toEqual([]);
  expect(await deploy(define({ version: 3 }), true)).toMatchObject({
    kind: "unchanged",
    notes: [BACKUPS, REBOOTS, NO_SURGE],
  });
});

it("gives advice again after a deploy in which it did not apply", async () => {
  const { deploy } = await start();
  await deploy(define());
  expect((await deploy(define({ migrate: true }))).notes).toEqual([]);
  expect((await deploy(define())).notes).toEqual([REBOOTS]);
});

it("replaces the client's ids without another change, unless the deploy is refused or a dry run", async () => {
  const { deploy, read } = await start();
  await deploy(define({}, ["old"]));
  const { givenAdvice, ...before } = await read();
  await deploy(define({}, ["new"]), true);
  await expect(deploy(define({ mounts: { "/data": "other" } }, ["new"]))).rejects.toThrow("--forget-data");
  expect((await read()).givenAdvice).toEqual(givenAdvice);

  expect((await deploy(define({}, ["new"]))).kind).toBe("unchanged");
  const after = await read();
  expect(after.givenAdvice).toContain("new");
  expect(after.givenAdvice).not.toContain("old");
  const { generation, history, release, replicas } = before;
  expect(after).toMatchObject({ generation, history, release, replicas });
});

it("gives a client of 0.6.0 all advice for a change, and forgets the ids", async () => {
  const { deploy, read } = await start();
  await deploy(define({}, ["old"]));
  expect((await deploy({ ...define({ version: 2 }), advice: undefined })).notes).toEqual([BACKUPS, REBOOTS, NO_SURGE]);
  expect((await read()).givenAdvice).toBeUndefined();
});

it("warns in every change that a database will be lost", async () => {
  const { deploy } = await start();
  const imageConfig = { volumes: [], user: "", dataDirectory: "/home/pg" };
  for (const version of [1, 2]) {
    const { warnings } = await deploy({ ...define({ version }), imageConfig });
    expect(warnings).toContainEqual(expect.stringContaining("is lost at every deploy"));
  }
});
