// testdata/VERSION holds what that release of fleetctl made of testdata/shop: the output of `deploy --print`, and the definitions that
// `deploy --no-resolve-image` sent. Never record them again with a later version: a different definition restarts users' services, or moves their data.
import { chmod, cp, readdir, readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { readQuadletFiles } from "@keelson/quadlet";
import { tempDir } from "@keelson/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { type DeployHost, printProject, readComposeSpecs, readDefinitions, readProject } from "../src/index.ts";

const RELEASES = ["0.4.0", "0.5.0", "0.6.0"];
const TESTDATA = join(import.meta.dirname, "testdata");
const host: DeployHost = {
  readFile: (path) => readFile(path, "utf8"),
  quadletFiles: (directory) => readQuadletFiles([directory], { isRecursive: false, onError: expect.unreachable }),
  warn: () => {},
  signal: new AbortController().signal,
};
const readRecorded = (release: string, name: string) => readFile(join(TESTDATA, release, name), "utf8");
const readShop = () => readProject(host, {}, { paths: ["shop"] });
const listMachines = async () => [];

const previous = process.cwd();
beforeAll(async () => {
  // The owners and modes of files are part of a definition, and differ between checkouts.
  const directory = await tempDir("released");
  process.chdir(directory.path);
  await cp(join(TESTDATA, "shop"), "shop", { recursive: true });
  for (const path of await readdir(".", { recursive: true })) if ((await stat(path)).isFile()) await chmod(path, 0o644);
  return () => directory[Symbol.asyncDispose]();
});
afterAll(() => process.chdir(previous));

it.each(RELEASES)("prints a Compose project as release %s did", async (release) => {
  expect(await printProject(host, readShop(), listMachines)).toBe(await readRecorded(release, "print.txt"));
});

it.each(RELEASES)("makes the same definitions as release %s", async (release) => {
  const { definitions } = await readDefinitions(host, ["shop/app.container", "shop/worker.service"], {
    composeSpecs: await readComposeSpecs(readShop(), listMachines),
    existing: [],
    image: undefined,
    isResolving: false,
  });
  const recorded = (await readRecorded(release, "definitions.jsonl")).trim().split("\n");
  // Release 0.4.0 lacks `afterStart` and `entrypointWords`, and 0.5.0 lacks `runtime.compose`. None of them is part of a revision's hash.
  // Neither is `advice`, which all of them lack.
  const ignored = { advice: undefined, ...(release === "0.4.0" ? { entrypointWords: undefined } : {}) };
  const ignoredRuntime = ["0.4.0", "0.5.0"].includes(release) ? { compose: undefined } : {};
  expect(definitions.map((one) => ({ ...one, ...ignored, runtime: { ...one.runtime, ...ignoredRuntime } }))).toEqual(
    recorded.map((line) => ({ afterStart: [], ...JSON.parse(line) })),
  );
});
