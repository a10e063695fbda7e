import { readFileSync } from "node:fs";
import { truncate, writeFile } from "node:fs/promises";
import { memoryDir, scaled } from "@keelson/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { CASES, imagesOf } from "./cases.ts";
import { userModeLinux } from "./machine.ts";

const machine = await userModeLinux();
if (typeof machine === "string") process.stdout.write(`skipped: disks in User-Mode Linux: ${machine}\n`);

const dir = await memoryDir("disks");
let results: Readonly<Record<string, string>> = {};

// One boot for all, since it takes longer than a case.
beforeAll(async () => {
  if (typeof machine === "string") return;
  const images = CASES.flatMap((_, i) => imagesOf(i));
  for (const { file, mib } of images) {
    await writeFile(dir.join(file), "");
    await truncate(dir.join(file), mib * 1024 * 1024);
  }
  const paths = images.map(({ file }) => dir.join(file));
  const printed = await machine.run("packages/ignition/test/disks/guest.ts", paths, dir.path);
  try {
    results = JSON.parse(readFileSync(dir.join("results.json"), "utf8")) as typeof results;
    process.stdout.write(`disks in User-Mode Linux: ${Object.keys(results).length} of ${CASES.length} cases ran\n`);
  } catch (cause) {
    throw new Error(`the machine ended without results:\n${printed.slice(-4000)}`, { cause });
  }
}, scaled(300_000));
afterAll(() => dir[Symbol.asyncDispose]());

it.skipIf(typeof machine === "string").each(CASES)("$name", ({ name }) => {
  expect(results[name]).toBe("ok");
});
