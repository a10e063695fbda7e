// A mirror that record-mirror.ts has recorded with an earlier release. Its first disk lacks the trial of version 3.
import { cp, mkdir } from "node:fs/promises";
import { join } from "node:path";
import { tempDir } from "@keelson/testkit";
import { beforeEach, describe, expect, it } from "vitest";
import { MIRROR_PATHS, readMirror } from "../../src/mirror/status.ts";
import { deployment } from "../fixtures.ts";
import { findBootVersion, openDisks } from "./disks.ts";

describe.each(["0.6.0"])("a mirror of release %s", (release) => {
  let root: string;
  const bootEachAlone = async () => [await findBootVersion(root, [0]), await findBootVersion(root, [1])];

  beforeEach(async () => {
    const directory = await tempDir("released-mirror");
    root = directory.path;
    await cp(join(import.meta.dirname, "../testdata", release), root, { recursive: true });
    return () => directory[Symbol.asyncDispose]();
  });

  it("boots from the current disk, and keeps what the other one would boot", async () => {
    expect(await bootEachAlone()).toEqual(["2.0.0", "3.0.0"]);
    expect([await findBootVersion(root, [0, 1]), await findBootVersion(root, [1, 0])]).toEqual(["3.0.0", "3.0.0"]);
    expect(await openDisks(root, [0, 1], "keelson-2").state()).toMatchObject({
      default: "keelson-2",
      trial: { id: "keelson-3" },
      laggingDeployments: [deployment(2).id],
    });
  });

  it("lets the other disk catch up, and takes the next update on both", async () => {
    const control = openDisks(root, [0, 1], "keelson-3");
    await control.reconcile();
    expect(await bootEachAlone()).toEqual(["3.0.0", "3.0.0"]);
    await control.markGood();
    await control.writeTrial(deployment(4));
    expect(await bootEachAlone()).toEqual(["4.0.0", "4.0.0"]);
  });

  it("knows the serial numbers of disks that are gone", async () => {
    for (const path of [MIRROR_PATHS.runtime, MIRROR_PATHS.sysfs]) await mkdir(root + path, { recursive: true });
    expect(readMirror(root)?.halves).toMatchObject([
      { id: "disk-0", serial: "S4X1", model: "Samsung PM9A1", state: "missing" },
      { id: "disk-1", serial: "S4X2", model: "Samsung PM9A1", state: "missing" },
    ]);
  });
});
