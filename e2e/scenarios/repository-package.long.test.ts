import { readdir, writeFile } from "node:fs/promises";
import { runProcess, type TempDir, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { MANAGERS } from "../harness/package-matrix.ts";
import { succeed } from "../harness/package-project.ts";
import { ROOT } from "../harness/tools.ts";

/** Packs the repository itself. */
async function tarball(dir: TempDir): Promise<string> {
  await succeed(["npm", "pack", "--pack-destination", dir.path], ROOT);
  const name = (await readdir(dir.path)).find((file) => file.endsWith(".tgz"));
  return dir.join(name ?? "no tarball");
}

/** Clones the repository, with what is not committed yet. */
async function gitUrl(dir: TempDir, manager: string): Promise<string> {
  // yarn does not find paths with spaces.
  const clone = dir.join(manager === "yarn" ? "clone" : "clone of keelson");
  await succeed(["git", "clone", "--quiet", ROOT, clone], dir.path);
  // yarn needs a branch, and the checkout of a tag has none.
  await succeed(["git", "switch", "--quiet", "--force-create", "main"], clone);
  const { stdout: input } = await runProcess("git", ["diff", "--binary", "HEAD"], { cwd: ROOT });
  expect(await runProcess("git", ["apply", "--allow-empty"], { cwd: clone, input })).toMatchObject({ code: 0 });
  const identity = ["-c", "user.name=test", "-c", "user.email=test@localhost"];
  await succeed(["git", ...identity, "commit", "--quiet", "--allow-empty", "--all", "-m", "test"], clone);
  // yarn would install the commit of the remote's branch.
  await succeed(["git", "remote", "remove", "origin"], clone);
  return `git+file://${encodeURI(clone)}`;
}

it.for([
  ["npm", "a tarball", tarball],
  ["npm", "a git URL", gitUrl],
  ["yarn", "a git URL", gitUrl],
] as const)("%s installs the programs of this repository from %s", async ([manager, , specOf], { skip }) => {
  const isLong = specOf === gitUrl && process.env["KEELSON_E2E"] !== "full";
  skip(isLong, "it installs the workspace once more: its group in npm run test:long has it");
  await using dir = await tempDir("repository");
  await using project = await tempDir("project");
  await writeFile(project.join("package.json"), JSON.stringify({ name: "project", private: true }));
  await succeed([...MANAGERS[manager], await specOf(dir, manager)], project.path);
  expect(await succeed(["npx", "etcdctl", "version"], project.path)).toContain("etcdctl version: 3.7.1");
  const start = ["npx", "keelson", "start", "--once", "--name", `package-${process.pid}`];
  expect(await succeed(start, project.path)).toMatch(/hello\.service +launched +m\d +active +running/);
});
