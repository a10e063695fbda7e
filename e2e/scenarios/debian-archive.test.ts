import { readFile } from "node:fs/promises";
import { run } from "@keelson/host/command";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { addFile } from "../harness/debian-archive.ts";

it("adds a file whose text has quotes, variables and backslashes", async () => {
  await using dir = await tempDir("add-file");
  const text = "[Service]\nExecStart=sh -c 'printf $$NAME\\n && true'";
  await run(["sh", "-ec", addFile("usr/unit.conf", text)], { cwd: dir.path });
  expect(await readFile(dir.join("usr/unit.conf"), "utf8")).toBe(`${text}\n`);
});
