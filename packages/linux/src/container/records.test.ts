import { stat } from "node:fs/promises";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { type ContainerRecord, writeRecord } from "./records.ts";

it("keeps the records private, without locking other users out of the parent directory", async () => {
  await using dir = await tempDir("records");
  writeRecord(dir.join("keelson/containers"), { name: "m1" } as ContainerRecord);
  const readMode = async (path: string) => (await stat(dir.join(path))).mode & 0o777;
  expect(await readMode("keelson")).toBe(0o755 & ~process.umask());
  expect(await readMode("keelson/containers")).toBe(0o700);
});
