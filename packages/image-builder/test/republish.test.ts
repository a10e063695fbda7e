import { mkdir, readdir, truncate, writeFile } from "node:fs/promises";
import { fsck, generateKeys, loadCommit, openRepo } from "@keelson/ostree";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { commitImage } from "../src/build-repo.ts";
import { diffImages } from "../src/diff.ts";
import { type PublishOptions, publishImage } from "../src/publish.ts";
import { readStream } from "../src/streams.ts";

const { privateKey } = generateKeys();

/** Commits two versions to a build repository, and returns a function that publishes one of them. */
async function versions(directory: string) {
  const [tree, cacheDir, root] = [`${directory}/tree`, `${directory}/cache`, `${directory}/served`];
  await mkdir(`${tree}/usr/lib/modules/6.1`, { recursive: true });
  await writeFile(`${tree}/usr/lib/modules/6.1/vmlinuz`, "kernel");
  const commits = new Map<string, string>();
  for (const version of ["1.0.0", "2.0.0"]) {
    await writeFile(`${tree}/usr/version`, version);
    const options = { cacheDir, tree, ref: "keelson/x86_64/build", version, epoch: Number.parseInt(version, 10) };
    commits.set(version, (await commitImage(options)).checksum);
  }
  const warnings: string[] = [];
  const progress = { step() {}, detail() {}, warn: (text: string) => void warnings.push(text) };
  const publish = async (version: string, built = version, update?: PublishOptions["update"]) => {
    const commit = commits.get(built);
    return await publishImage({ repository: directory, cacheDir, root, commit, version, privateKey, progress, update });
  };
  return { publish, warnings, root, commits };
}

it("publishing a version again repairs its damaged objects", async () => {
  await using work = await tempDir("republish");
  const { publish, root } = await versions(work.path);
  const { commit } = await publish("1.0.0");
  await using repo = await openRepo(`${root}/repo`);
  const { rootTree } = await loadCommit(repo, commit);
  for await (const { type, checksum } of repo.objects()) {
    if (type === "file" || checksum === rootTree) await truncate(repo.objectPath(type, checksum), 3);
  }
  await publish("1.0.0");
  expect((await fsck(repo)).problems).toEqual([]);
});

it("publishing a version again keeps its rollout, barrier and dead end, unless they are given again", async () => {
  await using work = await tempDir("republish");
  const { publish, root } = await versions(work.path);
  const update = { rollout: { start_epoch: 100, duration_minutes: 60 }, barrier: { reason: "new keys" } };
  await publish("1.0.0", "1.0.0", update);
  await publish("1.0.0");
  expect((await readStream(root, "stable")).updates).toEqual([{ version: "1.0.0", ...update }]);
  await publish("1.0.0", "1.0.0", { rollout: {} });
  expect((await readStream(root, "stable")).updates).toEqual([{ version: "1.0.0", rollout: {} }]);
});

it("a damaged earlier version does not prevent a new one", async () => {
  await using work = await tempDir("republish");
  const { publish, warnings, root } = await versions(work.path);
  const { commit } = await publish("1.0.0");
  await using repo = await openRepo(`${root}/repo`);
  const { rootTree } = await loadCommit(repo, commit);
  await truncate(repo.objectPath("dirtree", rootTree), 3);
  const second = await publish("2.0.0");
  expect(second).toMatchObject({ version: "2.0.0", deltas: [] });
  expect(warnings).toEqual([expect.stringMatching(/^no delta from 1\.0\.0, which is damaged: .*; publish it again$/)]);
  await publish("1.0.0");
  expect((await fsck(repo)).problems).toEqual([]);
  // Clients of the branch do not go back to the earlier version.
  expect(await repo.resolve("keelson/x86_64/stable")).toBe(second.commit);
});

it("refuses to publish a commit as another version, which no machine would install", async () => {
  await using work = await tempDir("republish");
  const { publish, root } = await versions(work.path);
  await expect(publish("3.0.0", "2.0.0")).rejects.toThrow(
    /^commit [0-9a-f]{64} is version 2\.0\.0, so machines refuse it as 3\.0\.0; publish it as 2\.0\.0/,
  );
  await expect(readdir(root)).rejects.toMatchObject({ code: "ENOENT" });
});

it("accepts the start of a checksum, as upstream does", async () => {
  await using work = await tempDir("republish");
  const { publish, commits, root } = await versions(work.path);
  const [first = "", second = ""] = [...commits.values()];
  commits.set("1.0.0", first.slice(0, 12));
  expect((await publish("1.0.0")).commit).toBe(first);
  await publish("2.0.0");
  await using repo = await openRepo(`${root}/repo`);
  expect(await diffImages(repo, first.slice(0, 12), second)).toMatchObject({ from: "1.0.0", to: "2.0.0" });
  await expect(diffImages(repo, "", second)).rejects.toThrow("not a ref name");
  await expect(diffImages(repo, "123456789012", second)).rejects.toThrow("has no commit or branch 123456789012");
});
