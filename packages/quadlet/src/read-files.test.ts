import { symlink } from "node:fs/promises";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { readQuadletFiles } from "./read-files.ts";

it("reports a directory that cannot be read, but not a missing one", async () => {
  await using dir = await tempDir("unreadable");
  await symlink("loop", dir.join("loop"));
  const errors: string[] = [];
  await readQuadletFiles([dir.join("none"), dir.join("loop")], {
    isRecursive: true,
    onError: (text) => errors.push(text),
  });
  expect(errors).toEqual([expect.stringContaining("loop cannot be read: ELOOP")]);
});
