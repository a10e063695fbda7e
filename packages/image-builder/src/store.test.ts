import { mkdir, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { buildImage } from "./build.ts";
import { readManifest } from "./manifest.ts";
import { builtKey, pinImage, publish, storeOf } from "./store.ts";

let output = "";
beforeEach(async () => {
  output = join(await mkdtemp(join(tmpdir(), "keelson-store-")), "image");
});
afterEach(async () => {
  await rm(join(output, ".."), { recursive: true });
});

async function build(name: string, key = name): Promise<string> {
  const image = join(storeOf(output), name);
  await mkdir(image, { recursive: true });
  await writeFile(join(image, "manifest.json"), JSON.stringify({ inputs: { key } }));
  await publish(image, output);
  return image;
}

it("moves the output to the new image and removes the old one", async () => {
  await build("one");
  expect(await builtKey(output)).toBe("one");
  await build("two");
  expect(await builtKey(output)).toBe("two");
  expect(await readdir(storeOf(output))).toEqual(["two"]);
});

it("keeps an image that another process has built from the same inputs, until the inputs change", async () => {
  await build("one-a", "one");
  await build("one-b", "one");
  expect((await readdir(storeOf(output))).toSorted()).toEqual(["one-a", "one-b"]);
  await build("two");
  expect(await readdir(storeOf(output))).toEqual(["two"]);
});

it("keeps a pinned image until it is released", async () => {
  await build("one");
  const pin = await pinImage(output);
  await build("two");
  expect(basename(pin.directory)).toBe("one");
  expect((await readdir(storeOf(output))).toSorted()).toEqual(["one", "two"]);
  await pin[Symbol.asyncDispose]();
  await build("three");
  expect(await readdir(storeOf(output))).toEqual(["three"]);
});

it("removes images whose users have ended, and files of crashed builds", async () => {
  const one = await build("one");
  await mkdir(join(one, "users"));
  await writeFile(join(one, "users", "999999999-abcd"), "");
  await mkdir(join(storeOf(output), "x.work-999999999"));
  await mkdir(join(storeOf(output), `y.work-${process.pid}`));
  await build("two");
  expect((await readdir(storeOf(output))).toSorted()).toEqual(["two", `y.work-${process.pid}`]);
});

it("reports a missing image, and an output path that is not a link", async () => {
  await expect(pinImage(output)).rejects.toThrow(/run osctl build/);
  await mkdir(output);
  await expect(build("one")).rejects.toThrow(/is in the way/);
  // Before a build that takes minutes.
  await expect(buildImage({ repository: "/nonexistent", output })).rejects.toThrow(/is in the way/);
});

it("treats an image with an empty manifest, as after a power cut, as missing", async () => {
  const image = await build("one");
  await writeFile(join(image, "manifest.json"), "");
  expect(await builtKey(output)).toBeUndefined();
  await expect(readManifest(output)).rejects.toThrow(/run osctl build/);
});
