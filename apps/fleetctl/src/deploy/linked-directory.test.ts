import { mkdir, realpath, symlink } from "node:fs/promises";
import { join } from "node:path";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { requireClearName } from "./linked-directory.ts";

it("refuses a name that comes from the target of a link, unless something else names the project", async () => {
  await using directory = await tempDir("linked");
  const root = await realpath(directory.path);
  const target = join(root, "v9");
  const link = join(root, "shop");
  await mkdir(target);
  await symlink(target, link, "junction");
  const check = (env: Record<string, string>, nameWith = (name: string) => name) =>
    requireClearName({ name: "v9", directory: "." }, env, nameWith, target);
  expect(() => check({ PWD: link })).toThrow('Write "name: shop"');
  expect(() => check({ PWD: link }, () => "v9")).not.toThrow();
  expect(() => check({ PWD: link, FLEETCTL_PROJECT: "v9" })).not.toThrow();
  for (const PWD of [target, root, join(root, "gone")]) expect(() => check({ PWD })).not.toThrow();
});
