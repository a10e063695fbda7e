import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { ROOT } from "../lib.ts";
import { findGroup, GROUPS, MAY_SKIP, MAY_SKIP_ALL } from "../test-groups.ts";
import { testFiles, tierOf } from "../test-suites.ts";
import { ALL_DOCUMENTATION } from "./documentation.ts";
import { OUTSIDE, PARTS, TIERS } from "./parts.ts";

const files = testFiles();
const grouped = Object.values(GROUPS).flatMap((group) => group.files);
const longParts = PARTS.filter((part) => !TIERS.includes(part));

it("has every long file in a group", () => {
  expect(files.filter((file) => tierOf(file) === "long" && !grouped.includes(file))).toEqual([]);
});

it("has every group either as a part or in the list of those outside", () => {
  const placed = [...longParts.map((part) => part.name), ...Object.keys(OUTSIDE)];
  expect(placed.toSorted()).toEqual(Object.keys(GROUPS).toSorted());
});

it("has every slow file in a part", () => {
  const folders = PARTS.flatMap((part) => (part.command[1] === "slow" ? part.command.slice(2) : []));
  const isInPart = (file: string) => folders.some((folder) => file.startsWith(`${folder}/`));
  expect(files.filter((file) => tierOf(file) === "slow" && !isInPart(file))).toEqual([]);
});

it("names only files that exist", () => {
  const paths = [...grouped, ...MAY_SKIP, ...MAY_SKIP_ALL];
  expect(paths.filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
});

it("documents only tests that exist, and every group that is outside", () => {
  const page = readFileSync(join(ROOT, "docs/internals/testing.md"), "utf8");
  const named = page.match(/(?<=`)\w[\w./-]*\.test\.ts(?=`)/g) ?? [];
  expect(named.filter((name) => !files.some((file) => `/${file}`.endsWith(`/${name}`)))).toEqual([]);
  expect(Object.keys(OUTSIDE).filter((group) => !page.includes(`\`${group}\``))).toEqual([]);
});

it("gives a part at most 25 minutes, and all of them 300 minutes", () => {
  expect(PARTS.filter(({ minutes }) => minutes > 25)).toEqual([]);
  const totalMinutes = PARTS.reduce((sum, { minutes, isAlone }) => sum + (isAlone ? minutes : minutes / 2), 0);
  expect(totalMinutes).toBeLessThanOrEqual(300);
});

it("knows the long parts that read documentation without readPage", () => {
  const readsDirectly = (file: string) =>
    /ROOT(?:\}|, ")(?:docs|README)|readReadmeExample/.test(readFileSync(join(ROOT, file), "utf8"));
  const readers = longParts.filter((part) => findGroup(part.name)?.files.some(readsDirectly));
  expect(readers.map(({ name }) => name)).toContain("tutorial");
  expect(readers.filter((part) => !part.reads?.includes(ALL_DOCUMENTATION))).toEqual([]);
});

it.each([
  "debian-packages",
  "drain-fleet",
  "drain-kubernetes",
  "floating-address",
  "installer-2",
  "installer-3",
  "installer-4",
  "installer-short",
  "names",
  "packages",
  "power-cuts",
  "rollback-all",
  "servers",
  "update",
  "volumes-vms",
])("still knows the group %s", (name) => {
  const named = findGroup(name)?.files ?? [];
  expect(named).not.toEqual([]);
  expect(files).toEqual(expect.arrayContaining([...named]));
});
