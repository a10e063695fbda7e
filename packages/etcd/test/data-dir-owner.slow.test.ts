import { chown, readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { Etcd, openDataDir } from "@keelson/etcd";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";

const isRoot = process.getuid?.() === 0;
if (!isRoot) process.stderr.write("skipped: root reads the data directory of another user: needs root\n");

it.skipIf(!isRoot)("a data directory that root reads still belongs to the user of the member", async () => {
  await using dir = await tempDir("owner");
  const store = dir.join("data", "member", "db");
  await (await Etcd.start({ dataDir: dir.join("data") })).close();
  const owners = async () => {
    const names = await readdir(store);
    return new Set(await Promise.all(["", ...names].map(async (name) => (await stat(join(store, name))).uid)));
  };
  for (const name of ["", ...(await readdir(store))]) await chown(join(store, name), 65534, 65534);
  {
    await using _member = await openDataDir(dir.join("data"));
    // A killed process leaves these files.
    expect(await owners()).toEqual(new Set([65534]));
  }
  expect(await owners()).toEqual(new Set([65534]));
});
