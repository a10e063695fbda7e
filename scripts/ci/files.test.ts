import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { ROOT } from "../lib.ts";
import { testFiles, tierOf, VMS_FILE } from "../test-suites.ts";
import { chooseFiles, PROMISE_FILES } from "./files.ts";

const ETCD = ["packages/etcd/test/a.slow.test.ts", "packages/etcd/test/b.slow.test.ts"];
const CLIENT = "packages/etcd-client/test/a.slow.test.ts";
const APP = "apps/etcd/test/a.slow.test.ts";
const SCENARIO = "e2e/scenarios/a.slow.test.ts";

it.each([
  [["README.md", "e2e/harness/tools.ts", SCENARIO], []],
  [["packages/etcd/src/etcd.ts"], ETCD],
  [["packages/etcd/test/helpers.ts"], ETCD],
  [["packages/etcd/test/b.slow.test.ts", "packages/etcd/src/etcd.test.ts"], ETCD.slice(1)],
  [
    ["packages/etcd-client/package.json", "apps/etcd/src/main.ts"],
    [CLIENT, APP],
  ],
])("after a change to %j, runs the tests of the promises and %j", (changes, expected) => {
  const slowFiles = [...PROMISE_FILES, ...ETCD, CLIENT, APP, SCENARIO];
  expect(chooseFiles(slowFiles, changes)).toEqual([...PROMISE_FILES, ...expected]);
});

it("runs a test for each promise in the manual's table, and no other slow file", () => {
  const page = readFileSync(join(ROOT, "docs/internals/testing.md"), "utf8");
  const [, table = ""] = /^\| promise \|.*\n.*\n([\s\S]*?)\n\n/m.exec(page) ?? [];
  const named = table.split("\n").map((row) => row.split("|")[2]?.match(/(?<=`)[\w./-]+\.test\.ts(?=`)/g) ?? []);
  expect(named.filter((names) => names.length === 0)).toEqual([]);

  const names = named.flat();
  const isNamedBy = (file: string, name: string) => `/${file}`.endsWith(`/${name}`);
  const inCi = [...testFiles().filter((file) => tierOf(file) === "quick"), VMS_FILE, ...PROMISE_FILES];
  expect(names.filter((name) => !inCi.some((file) => isNamedBy(file, name)))).toEqual([]);
  expect(PROMISE_FILES.filter((file) => !names.some((name) => isNamedBy(file, name)))).toEqual([]);
});
