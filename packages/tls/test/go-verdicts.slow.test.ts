import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { goProgram, scaled } from "@keelson/testkit";
import { expect, it } from "vitest";
import { findRejection, parseVerdicts } from "../src/testing/verdicts.ts";

const go = await goProgram();
if (!go.ok) process.stdout.write(`skipped: random chains beside Go: ${go.reason}\n`);
const seed = process.env["SEED"] ?? "2";

it.skipIf(!go.ok)(`verifies thousands of random chains as Go does (SEED=${seed})`, { timeout: scaled(600_000) }, () => {
  const printed = execFileSync(join(go.ok ? go.bin : "", "go"), ["run", "verdicts.go", seed, "all"], {
    cwd: join(import.meta.dirname, "../testdata"),
    env: { ...process.env, CGO_ENABLED: "0", GOTOOLCHAIN: "local" },
    encoding: "utf8",
    maxBuffer: 1 << 28,
  });
  const verdicts = parseVerdicts(printed);
  expect(verdicts.length).toBeGreaterThan(5_000);
  // Which of several errors is reported differs between versions of Go.
  const results = verdicts.map((one, i) => ({ line: i + 1, go: one.error, ours: findRejection(one)?.message ?? "" }));
  expect(results.filter(({ go, ours }) => (go === "") !== (ours === ""))).toEqual([]);
});
