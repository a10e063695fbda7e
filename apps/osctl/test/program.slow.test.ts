import { spawnSync } from "node:child_process";
import { statSync } from "node:fs";
import { readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { tempDir } from "@keelson/testkit";
import { VERSION } from "@keelson/types";
import { describe, expect, it } from "vitest";

const MAIN = join(import.meta.dirname, "../src/main.ts");
const osctl = (...args: string[]) => {
  const { status, stdout, stderr } = spawnSync(process.execPath, [MAIN, ...args], { encoding: "utf8" });
  return { status, stdout, stderr };
};

describe("the command line", () => {
  it.each([
    [["build", "--frozzen"], 2, /unknown option '--frozzen'/],
    [["run", "--cpus", "none"], 2, /a whole number from 1 to 64/],
    [["nonsense"], 2, /unknown command 'nonsense'/],
    [["manifest", "--output", "/nonexistent/image"], 1, /osctl: no image in \/nonexistent\/image: run osctl build/],
  ])("exits with a reason after osctl %j", (args, status, want) => {
    const result = osctl(...args);
    expect(result.status).toBe(status);
    expect(result.stderr).toMatch(want);
    expect(result.stdout).toBe("");
  });

  it("creates no private key beside an existing public key", async () => {
    await using dir = await tempDir("osctl-key");
    await writeFile(dir.join("a.key.pub"), "old\n");
    expect(osctl("key", dir.join("a.key"))).toMatchObject({ status: 1, stdout: "" });
    expect(await readdir(dir.path)).toEqual(["a.key.pub"]);
  });

  it("writes files that other users can read, whatever the umask, but not the private key", async () => {
    await using dir = await tempDir("osctl-umask");
    const umask = process.umask(0o077);
    try {
      expect(osctl("key", dir.join("a.key"))).toMatchObject({ status: 0 });
    } finally {
      process.umask(umask);
    }
    const modes = ["a.key", "a.key.pub"].map((name) => statSync(dir.join(name)).mode & 0o777);
    expect(modes).toEqual([0o600, 0o644]);
  });

  it("rejects a version that cannot be published before it builds", () => {
    expect(osctl("build", "--version", "1.0 rc1")).toMatchObject({
      status: 1,
      stderr: expect.stringContaining("--version is not a version") as string,
    });
  });

  it("exits with 0 after --help and --version", () => {
    expect(osctl("--help")).toMatchObject({ status: 0, stderr: "" });
    expect(osctl("--version")).toMatchObject({ status: 0, stdout: `osctl version ${VERSION}\n` });
  });
});
