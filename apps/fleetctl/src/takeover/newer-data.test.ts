import { cp, mkdir, rm, utimes, writeFile } from "node:fs/promises";
import { tempDir } from "@keelson/testkit";
import { beforeEach, describe, expect, it } from "vitest";
import { THIS_MACHINE } from "./computer.ts";
import { isDockerNewer, keepsDockerData, readFingerprints } from "./newer-data.ts";
import { remember, type TakeoverRecord } from "./record.ts";
import { containerOf } from "./testing.ts";

const isLinux = process.platform === "linux";
if (!isLinux) process.stderr.write("skipping the fingerprints of Docker's data: they need GNU find\n");

const STOPPED = containerOf("db", { isRunning: false });
const RECREATED = [{ ...STOPPED, id: "new", startedAt: "0001-01-01T00:00:00Z" }];

describe.skipIf(!isLinux).each(["switched", "returning"] as const)("in the phase %s, Docker's data", (phase) => {
  let theirs: string;
  let ours: string;
  let record: TakeoverRecord;

  beforeEach(async () => {
    const directory = await tempDir("newer");
    theirs = `${directory.path}/docker`;
    ours = `${directory.path}/cluster`;
    for (const path of [theirs, ours]) await mkdir(path);
    await writeFile(`${theirs}/rows`, "old");
    await writeFile(`${ours}/rows`, "later");
    await utimes(`${ours}/rows`, 1_000, 1_000);
    const [from, to] = phase === "returning" ? [ours, theirs] : [theirs, ours];
    const copies = [{ name: "/srv/data", from, to, isFile: false }];
    const fingerprints = await readFingerprints(THIS_MACHINE, [theirs]);
    record = { version: 1, phase, containers: [remember(STOPPED)], copies, paths: [], services: [], fingerprints };
    return () => directory[Symbol.asyncDispose]();
  });

  it("is newer if it has changed and its container has been replaced", async () => {
    expect(await isDockerNewer(THIS_MACHINE, record, RECREATED)).toBe(false);
    await writeFile(`${theirs}/rows`, "weeks of orders");
    expect(await isDockerNewer(THIS_MACHINE, record, [STOPPED])).toBe(false);
    expect(await isDockerNewer(THIS_MACHINE, record, RECREATED)).toBe(true);
    expect(await isDockerNewer(THIS_MACHINE, record, [])).toBe(true);
  });

  it("is not newer if it is gone, or is a copy of the cluster's", async () => {
    await rm(theirs, { recursive: true });
    expect(await isDockerNewer(THIS_MACHINE, record, RECREATED)).toBe(false);
    await cp(ours, theirs, { recursive: true, preserveTimestamps: true });
    expect(await isDockerNewer(THIS_MACHINE, record, RECREATED)).toBe(false);
  });

  it("is kept or replaced only as the user chooses", async () => {
    const site = { project: "shop", docker: THIS_MACHINE };
    const keeps = (...consents: string[]) => keepsDockerData(site, record, consents);
    expect(await keeps()).toBe(false);
    await writeFile(`${theirs}/rows`, "weeks of orders");
    await expect(keeps()).rejects.toThrow("Docker may have newer data of shop");
    expect(await keeps("shop:cluster")).toBe(true);
    expect(await keeps("shop:docker")).toBe(false);
  });
});
