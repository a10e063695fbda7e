import type * as Files from "node:fs/promises";
import { mkdir, readdir, readFile, rm, stat, symlink, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { memoryDir } from "@keelson/testkit";
import { expect, it, onTestFinished, vi } from "vitest";
import { findCopy, findIncoming, resetIncoming, sealIncoming } from "../src/files/layout.ts";
import { FILE_TASKS } from "../src/files/tasks.ts";
import { dispatchJob } from "../src/worker/dispatch.ts";
import type { Work } from "../src/worker/work.ts";

/** Counts down before and after each rename, and interrupts the task at zero. */
const crash = vi.hoisted(() => ({ left: -1 }));
vi.mock("node:fs/promises", async (load) => {
  const real = await load<typeof Files>();
  const rename: typeof real.rename = async (from, to) => {
    if (crash.left-- === 0) throw new Error("crash");
    await real.rename(from, to);
    if (crash.left-- === 0) throw new Error("crash");
  };
  return { ...real, rename };
});

async function put(path: string, text: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  await writeFile(path, text);
}

/** Creates a directory and a single file with old contents, and their sealed incoming copies. */
async function setUp() {
  const root = await memoryDir();
  onTestFinished(async () => await root[Symbol.asyncDispose]());
  const volumes = [
    { id: "a", path: root.join("a") },
    { id: "b", path: root.join("b") },
  ] as const;
  const makeWork = (operation: string): Work => ({
    assignment: { id: "1", operation, machineId: "m", task: { type: "backup", volumes, users: [], serverId: "m" } },
    operationDirectory: root.join(operation),
    repositoryDirectory: "",
    runtimeDirectory: "",
    peers: {},
    secrets: {},
    signal: new AbortController().signal,
    report: () => {},
  });
  const work = makeWork("restore");
  const findFile = (id: string, path: string) => (id === "a" ? `${path}/file` : path);
  for (const volume of volumes) {
    await put(findFile(volume.id, volume.path), "old");
    await put(findFile(volume.id, await resetIncoming(volume, work)), "new");
    await sealIncoming(volume, work);
  }
  const read = async (copy?: string) =>
    (
      await Promise.all(
        volumes.map((one) => readFile(findFile(one.id, copy ? findCopy("old", one, copy) : one.path), "utf8")),
      )
    ).join();
  return { root, volumes, work, makeWork, read };
}

it.each([...Array(12).keys()])("completes an install and its undo after a crash at point %i", async (point) => {
  const { volumes, makeWork, read } = await setUp();
  for (const [operation, copy, expected] of [
    ["restore", undefined, ["new,new", "old,old"]],
    ["undo", "restore", ["old,old", "new,new"]],
  ] as const) {
    const install = () => FILE_TASKS.install({ volumes, copy }, makeWork(operation));
    crash.left = point;
    await expect(install()).rejects.toThrow("crash");
    for (let i = 0; i < 2; i++) expect(await install()).toEqual({ setAside: ["a", "b"] });
    expect([await read(), await read(operation)]).toEqual(expected);
  }
});

it("renames nothing if the data of one volume is missing or unsealed", async () => {
  const { volumes, work, read } = await setUp();
  await rm(findIncoming(volumes[1], work));
  await expect(FILE_TASKS.install({ volumes }, work)).rejects.toThrow("is missing");
  await put(await resetIncoming(volumes[1], work), "half");
  await expect(FILE_TASKS.install({ volumes }, work)).rejects.toThrow("is incomplete");
  await expect(FILE_TASKS.install({ volumes, copy: "none" }, work)).rejects.toThrow("is missing");
  await expect(FILE_TASKS["check-copy"]({ volumes, copy: "none" }, work)).rejects.toThrow("no longer");
  expect(await read()).toBe("old,old");
});

it("keeps a directory that appeared after a crash, until the old copy is removed", async () => {
  const { root, volumes, work, read } = await setUp();
  crash.left = 1;
  await expect(FILE_TASKS.install({ volumes }, work)).rejects.toThrow("crash");
  await put(root.join("a/file"), "between");
  await FILE_TASKS.install({ volumes }, work);
  expect(await read("restore")).toBe("old,old");
  expect(await readdir(root.join(".keelson-old"))).toHaveLength(3);
  await FILE_TASKS.remove({ volumes, copies: ["restore"], isWhole: false }, work);
  expect([await read(), await readdir(root.join(".keelson-old"))]).toEqual(["new,new", []]);
});

it("installs behind the operator's link, and creates missing parents that keep other accounts out", async () => {
  const { root, work } = await setUp();
  await symlink("disk/x/y", root.join("link"));
  const volume = { id: "c", path: root.join("link") };
  await put(await resetIncoming(volume, work), "new");
  await sealIncoming(volume, work);
  expect(await FILE_TASKS.install({ volumes: [volume] }, work)).toEqual({ setAside: [] });
  expect(await readFile(root.join("disk/x/y"), "utf8")).toBe("new");
  expect((await stat(root.join("disk"))).mode & 0o777).toBe(0o700);
});

it("refuses a link as new data, and as the directory for old copies", async () => {
  const { root, volumes, work } = await setUp();
  await symlink(root.path, await resetIncoming(volumes[0], work));
  await expect(sealIncoming(volumes[0], work)).rejects.toThrow("neither a directory nor a file");
  await symlink(root.path, root.join(".keelson-old"));
  await expect(FILE_TASKS["set-aside"]({ volumes }, work)).rejects.toThrow("must be a directory");
});

it("refuses a target that has data or too little room", async () => {
  const { volumes, work } = await setUp();
  const check = (sizeBytes: number) => FILE_TASKS["check-target"]({ volumes, sizeBytes, mayReplace: false }, work);
  await expect(check(0)).rejects.toThrow("already contains data");
  await FILE_TASKS["set-aside"]({ volumes }, work);
  expect(await check(0)).toEqual({});
  await expect(check(2 ** 60)).rejects.toThrow("not enough room");
});

it("names a program that is missing", async () => {
  const { root, work } = await setUp();
  vi.stubEnv("PATH", root.path);
  onTestFinished(() => void vi.unstubAllEnvs());
  await expect(dispatchJob(work)).rejects.toThrow("apt-get install restic");
});
