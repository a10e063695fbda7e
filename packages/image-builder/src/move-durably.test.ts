import { chmod, mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { memoryDir, tempDir } from "@keelson/testkit";
import { expect, it, vi } from "vitest";
import { makeDurably, moveDurably } from "./move-durably.ts";

it("makes a directory durable before it has its final name", async () => {
  await using dir = await tempDir("complete");
  await mkdir(dir.join("work"));
  await writeFile(dir.join("sync"), `#!/bin/sh\necho "$*" >"${dir.join("work/synced")}"\n`);
  await chmod(dir.join("sync"), 0o755);
  vi.stubEnv("PATH", `${dir.path}:${process.env["PATH"]}`);
  try {
    await moveDurably(dir.join("work"), dir.join("image"));
  } finally {
    vi.unstubAllEnvs();
  }
  expect(await readFile(dir.join("image/synced"), "utf8")).toBe(`--file-system ${dir.join("work")}\n`);
  expect(await readdir(dir.path)).toEqual(["image", "sync"]);
});

it("keeps the directory of a concurrent call that has finished first", async () => {
  await using dir = await memoryDir();
  const target = dir.join("live");
  const make = (name: string, meanwhile?: () => Promise<unknown>) =>
    makeDurably(target, async (work) => {
      await writeFile(`${work}/${name}`, "");
      await meanwhile?.();
      return target;
    });
  await make("slow", () => make("fast"));
  expect(await readdir(dir.path, { recursive: true })).toEqual(["live", "live/fast"]);
});
