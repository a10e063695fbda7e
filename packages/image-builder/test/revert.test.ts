import { mkdir, writeFile } from "node:fs/promises";
import { generateKeys, loadCommit, openRepo } from "@keelson/ostree";
import { tempDir } from "@keelson/testkit";
import { expect, it, vi } from "vitest";
import { commitImage } from "../src/build-repo.ts";
import { publishImage } from "../src/publish.ts";

/** Time of the checked out source. */
let sourceTime = 0;

// A build needs the packages of a mirror.
vi.mock("../src/build.ts", () => ({
  buildCommit: async ({ cacheDir, version }: { cacheDir: string; version: string }, { notBefore = 0 } = {}) => {
    const epoch = Math.max(sourceTime, notBefore);
    const tree = `${cacheDir}/tree`;
    const { checksum } = await commitImage({ cacheDir, tree, ref: "keelson/x86_64/build", version, epoch });
    return { commit: checksum, version };
  },
}));

it("a new version of an earlier source is newer than the last one, as machines require", async () => {
  await using work = await tempDir("revert");
  const [cacheDir, root] = [work.join("cache"), work.join("served")];
  await mkdir(`${cacheDir}/tree/usr/lib/modules/6.1`, { recursive: true });
  await writeFile(`${cacheDir}/tree/usr/lib/modules/6.1/vmlinuz`, "kernel");
  const { privateKey } = generateKeys();
  const warnings: string[] = [];
  const progress = { step() {}, detail() {}, warn: (text: string) => void warnings.push(text) };
  const common = { repository: work.path, cacheDir, root, privateKey, progress };
  const publish = async (version: string, time: number, stream = "stable") => {
    sourceTime = time;
    const { commit } = await publishImage({ ...common, version, stream });
    await using repo = await openRepo(`${root}/repo`);
    return (await loadCommit(repo, commit)).timestamp;
  };
  expect(await publish("1.0.0", 1_000)).toBe(1_000);
  expect(await publish("2.0.0", 2_000)).toBe(2_000);
  expect(await publish("2.0.1", 2_000)).toBe(2_001);
  expect(await publish("2.1.0", 1_000)).toBe(2_002);
  expect(await publish("2.1.0", 1_000)).toBe(2_002);
  // A new stream follows the others, and a version has the same time in all streams.
  expect(await publish("2.1.1", 1_000, "testing")).toBe(2_003);
  expect(await publish("2.1.2", 1_000, "testing")).toBe(2_004);
  expect(await publish("2.1.2", 1_000)).toBe(2_004);
  expect(await publish("2.0.1", 1_000, "old")).toBe(2_001);
  expect(await publish("1.0.0", 1_000)).toBe(1_000);
  expect(warnings).toEqual([]);
  const ref = "keelson/x86_64/build";
  const publishBuilt = async (epoch: number) => {
    const { checksum } = await commitImage({ cacheDir, tree: `${cacheDir}/tree`, ref, version: "2.2.0", epoch });
    await publishImage({ ...common, version: "2.2.0", commit: checksum });
  };
  await expect(publishBuilt(2_004)).rejects.toThrow(/like an earlier version.*publish it without --commit/);
  await publishBuilt(1_001);
  expect(warnings).toEqual([
    expect.stringMatching(/^2\.2\.0 is of 1970-01-01T00:16:41\.000Z, before an earlier version/),
  ]);
});
