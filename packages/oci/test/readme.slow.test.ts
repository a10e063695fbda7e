import { spawnSync } from "node:child_process";
import { mkdir, writeFile } from "node:fs/promises";
import { resolve } from "node:path";
import { runProcess, runReadmeExample, tempDir } from "@keelson/testkit";
import { expect, it, vi } from "vitest";

const PACKAGE = resolve(import.meta.dirname, "..");
const hasUmoci = spawnSync("umoci", ["--version"]).error === undefined;
if (!hasUmoci) process.stdout.write("skipped: the example that reads an image: apt-get install umoci\n");

it("the README's calls print what they should", async () => {
  const { stdout } = await runReadmeExample(PACKAGE, 1);
  expect(stdout.split("\n").map((line) => line.trim())).toEqual([
    "docker.io/library/debian:13",
    "https://auth.example/token",
    "{ uid: 1000, home: '/srv', gid: 1000, additionalGids: [] }",
    "true",
    "",
  ]);
});

it.skipIf(!hasUmoci)("the README's first example lists the files of an image that umoci made", async () => {
  await using dir = await tempDir("oci-readme");
  await mkdir(dir.join("tree"));
  await writeFile(dir.join("tree/hello"), "hello\n");
  const layout = dir.join("layout");
  const image = `${layout}:v1`;
  for (const command of [
    ["tar", "-C", dir.join("tree"), "-cf", dir.join("layer.tar"), "hello"],
    ["umoci", "init", "--layout", layout],
    ["umoci", "new", "--image", image],
    ["umoci", "raw", "add-layer", "--image", image, dir.join("layer.tar")],
    ["umoci", "config", "--image", image, "--architecture=amd64", "--os=linux", "--config.cmd=/hello"],
  ]) {
    expect(await runProcess(command[0] ?? "", command.slice(1))).toMatchObject({ code: 0 });
  }
  vi.stubEnv("IMAGE", layout);
  const { stdout } = await runReadmeExample(PACKAGE);
  expect(stdout).toBe("linux amd64 [ '/hello' ]\nfile hello 6\n");
});
