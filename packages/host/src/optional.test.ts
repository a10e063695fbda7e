import { mkdir, symlink, writeFile } from "node:fs/promises";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { listOptional, mayHoldFiles, pathExists, readOptional } from "./optional.ts";

it.each([
  ["readOptional", readOptional, undefined],
  ["listOptional", listOptional, []],
  ["pathExists", pathExists, false],
])("%s distinguishes a missing path from an unreadable one", async (_name, read, missing) => {
  await using dir = await tempDir("optional");
  await writeFile(dir.join("file"), "");
  await symlink("loop", dir.join("loop"));
  expect([await read(dir.join("none")), await read(dir.join("file/below"))]).toEqual([missing, missing]);
  await expect(read(dir.join("loop"))).rejects.toThrow("ELOOP");
});

it("mayHoldFiles ignores empty directories at any depth, but not what it cannot read", async () => {
  await using dir = await tempDir("optional");
  await mkdir(dir.join("project/data"), { recursive: true });
  expect([await mayHoldFiles(dir.path), await mayHoldFiles(dir.join("none"))]).toEqual([false, false]);
  await symlink("loop", dir.join("project/data/loop"));
  expect([await mayHoldFiles(dir.path), await mayHoldFiles(dir.join("project/data/loop"))]).toEqual([true, true]);
});
