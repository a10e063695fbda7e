import { hash } from "node:crypto";
import { mkdir, readdir, writeFile } from "node:fs/promises";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { copyDebs, debPath, keepDebs, makeArchive, pruneDebs } from "./debs.ts";

it("keeps downloaded packages by their checksum, copies those of a lock, and removes unused ones", async () => {
  await using dir = await tempDir("debs");
  const [downloads, cache, served] = [dir.join("downloads"), dir.join("cache"), dir.join("served")];
  await mkdir(downloads);
  await writeFile(`${downloads}/a_1%3a2-3+b1_amd64.deb`, "a");
  await writeFile(`${downloads}/b_1_all.deb`, "b");
  const a = { version: "1:2-3+b1", sha256: hash("sha256", "a") };
  const packages = await keepDebs(downloads, cache);
  expect(packages).toEqual({ a, b: { version: "1", sha256: hash("sha256", "b") } });
  const lock = { suite: "trixie", architecture: "amd64", packages: { a } };
  const larger = { ...lock, packages: { ...packages, c: { version: "1", sha256: "c".repeat(64) } } };
  expect(await copyDebs(larger, cache, served)).toEqual(["c"]);
  expect(await makeArchive(larger, [served], dir.join("archive"))).toBeUndefined();
  expect(await pruneDebs(served, [lock], false)).toBe(1);
  expect(await readdir(served)).toEqual([`${a.sha256}.deb`]);
  await writeFile(debPath(served, a), "other");
  await expect(makeArchive(lock, [served], dir.join("archive"))).rejects.toThrow("is damaged");
});
