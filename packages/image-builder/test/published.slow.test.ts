import { generateKeyPairSync } from "node:crypto";
import { mkdir, writeFile } from "node:fs/promises";
import { initRepo } from "@keelson/ostree";
import { runProcess, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { commitImage } from "../src/build-repo.ts";
import { findProgram } from "../src/host.ts";
import { publishImage } from "../src/publish.ts";

const missing = findProgram("ostree") === undefined;
if (missing)
  process.stderr.write("skipped: upstream's ostree cannot pull the published repository: apt-get install ostree\n");

it.skipIf(missing)("lets upstream's ostree pull a stream, and the streams that a commit was promoted to", async () => {
  await using work = await tempDir("published");
  const [tree, cacheDir, root] = [work.join("tree"), work.join("cache"), work.join("served")];
  await mkdir(`${tree}/usr/lib/modules/6.1`, { recursive: true });
  await writeFile(`${tree}/usr/lib/modules/6.1/vmlinuz`, "kernel");
  const ref = "keelson/x86_64/build";
  const { checksum: commit } = await commitImage({ cacheDir, tree, ref, version: "1.0.0", epoch: 1 });
  const privateKey = generateKeyPairSync("ed25519").privateKey.export({ type: "pkcs8", format: "pem" }).toString();
  for (const stream of ["testing", "stable"]) {
    await publishImage({ repository: work.path, cacheDir, root, commit, version: "1.0.0", privateKey, stream });
  }

  await using mirror = await initRepo(work.join("mirror"), { mode: "archive" });
  expect(mirror).toBeDefined();
  const ostree = (...args: string[]) => runProcess("ostree", [`--repo=${work.join("mirror")}`, ...args]);
  await ostree("remote", "add", "--no-gpg-verify", "origin", `file://${root}/repo`);
  for (const stream of ["testing", "stable"]) {
    const pull = await ostree("pull", "origin", `keelson/x86_64/${stream}`);
    expect(pull.stderr).toBe("");
    expect((await ostree("rev-parse", `origin:keelson/x86_64/${stream}`)).stdout.trim()).toBe(commit);
  }
});
