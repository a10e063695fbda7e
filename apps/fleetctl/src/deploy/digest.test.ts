import { mkdir, writeFile } from "node:fs/promises";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { digestFiles, NOTHING } from "./digest.ts";

it("tells changed files from equal ones, and finds nothing in the placeholder of a clone", async () => {
  await using home = await tempDir();
  const fill = async (directory: string, name: string, text: string) => {
    await mkdir(home.join(directory));
    await writeFile(home.join(directory, name), text);
    return await digestFiles(home.join(directory));
  };
  const original = await fill("server", "site.conf", "one");
  expect(await fill("clone", "site.conf", "one")).toBe(original);
  expect(await fill("edited", "site.conf", "two")).not.toBe(original);
  expect(await fill("renamed", "other.conf", "one")).not.toBe(original);
  expect(await fill("uploads", ".gitkeep", "")).toBe(NOTHING);
  expect(await digestFiles(home.join("missing"))).toBe(NOTHING);
});
