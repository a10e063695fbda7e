// Property tests get the same cases in every run, so that a test fails because of a change and not by chance. SEED=n gives other cases.
import { readFileSync } from "node:fs";
import { expect } from "vitest";

const { testPath } = expect.getState();
if (testPath !== undefined && readFileSync(testPath, "utf8").includes('"fast-check"')) {
  const { configureGlobal } = await import("fast-check");
  const seed = Number(process.env["SEED"]);
  configureGlobal({ seed: Number.isSafeInteger(seed) ? seed : 1 });
}
