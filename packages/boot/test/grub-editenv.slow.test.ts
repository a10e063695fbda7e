import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { decodeGrubenv, encodeGrubenv } from "../src/core/grubenv.ts";

const variables = fc
  .dictionary(fc.stringMatching(/^[a-z_]{1,8}$/), fc.stringMatching(/^[\x20-\x7e]{0,20}$/), { maxKeys: 6 })
  .map((record) => new Map(Object.entries(record)));

const editenv = spawnSync("grub-editenv", ["--version"]).status === 0;
if (!editenv) process.stdout.write("not compared with grub-editenv: apt-get install grub-common\n");
describe.skipIf(!editenv)("GRUB's own tool", () => {
  it("reads encoded blocks, and its own blocks can be decoded", () => {
    const dir = mkdtempSync(join(tmpdir(), "keelson-grubenv-"));
    const file = join(dir, "grubenv");
    const seen = fc.sample(variables, 20).concat(
      new Map([
        ["a", "b\\c"],
        ["tries", "3"],
      ]),
    );
    for (const v of seen) {
      writeFileSync(file, encodeGrubenv(v));
      const { stdout } = spawnSync("grub-editenv", [file, "list"], { encoding: "utf8" });
      expect(stdout.split("\n").filter(Boolean).toSorted()).toEqual([...v].map(([n, x]) => `${n}=${x}`).toSorted());
      expect(spawnSync("grub-editenv", [file, "set", "tries=2", "other=a\\b c"]).status).toBe(0);
      expect(decodeGrubenv(readFileSync(file))).toEqual(new Map([...v, ["tries", "2"], ["other", "a\\b c"]]));
    }
    rmSync(dir, { recursive: true });
  });

  it("creates a block with a comment, after which the variables are found", () => {
    const dir = mkdtempSync(join(tmpdir(), "keelson-grubenv-"));
    const file = join(dir, "grubenv");
    expect(spawnSync("grub-editenv", [file, "create"]).status).toBe(0);
    expect(spawnSync("grub-editenv", [file, "set", "default=keelson-1", "tries=2"]).status).toBe(0);
    const block = readFileSync(file);
    expect(String(block)).toMatch(/^# GRUB Environment Block\n# WARNING/);
    expect(decodeGrubenv(block)).toEqual(
      new Map([
        ["default", "keelson-1"],
        ["tries", "2"],
      ]),
    );
    rmSync(dir, { recursive: true });
  });
});
