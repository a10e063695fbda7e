// Integration tests and scenarios run in the directory of their package, where the programs that they start find its dependencies.
import { expect } from "vitest";

process.chdir(
  (expect.getState().testPath ?? "").replace(/^(.*\/(?:(?:packages|apps)\/[^/]+|e2e))\/(?:test|scenarios)\/.*$/, "$1"),
);
