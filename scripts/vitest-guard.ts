// Quick tests of many files share one process (vitest.config.ts). This hook fails a file that changes the state of the process, because
// tests of other files could depend on the change.
import { readFileSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { afterAll, beforeAll, expect, vi } from "vitest";

/** Functions that tests may replace by fakes, and must restore. */
const REPLACEABLE: readonly (readonly [where: object, ...names: string[]])[] = [
  [globalThis, "Date", "setTimeout", "setInterval", "setImmediate", "queueMicrotask", "fetch", "console"],
  [Date, "now"],
  [Math, "random"],
  [performance, "now"],
  [process, "hrtime", "nextTick", "kill", "exit", "cwd"],
  [process.stdout, "write"],
  [process.stderr, "write"],
];

/** Returns the state of the process that is compared. */
function stateOfProcess(): Record<string, unknown> {
  const listeners = process.eventNames().map((name) => [String(name), process.listenerCount(name)] as const);
  return {
    "the working directory": process.cwd(),
    "the umask": process.umask(),
    "the exit code": process.exitCode,
    "environment variables": { ...process.env },
    "signal handlers": Object.fromEntries(listeners.filter(([name]) => /^SIG|^uncaught|^unhandled/.test(name))),
    "fake timers": vi.isFakeTimers(),
    "names in globalThis": Object.getOwnPropertyNames(globalThis).toSorted(),
    "fake functions": REPLACEABLE.map(([where, ...names]) => names.map((name): unknown => Reflect.get(where, name))),
  };
}

// A mock does not reach the modules that an earlier file has loaded, and must not reach those of the next one.
const { testPath } = expect.getState();
if (testPath !== undefined && /^vi\.mock\(/m.test(readFileSync(testPath, "utf8"))) {
  vi.resetModules();
  afterAll(() => void vi.resetModules());
}

let before: Record<string, unknown> = {};
beforeAll(() => {
  before = stateOfProcess();
});
// Runs after all hooks of the file, because it is registered before them.
afterAll(() => {
  const after = stateOfProcess();
  const changed = Object.keys(after).filter((what) => !isDeepStrictEqual(after[what], before[what]));
  for (const what of changed) expect(after[what], `this file changes ${what} of the process`).toEqual(before[what]);
  expect(changed, "state that this file changes").toEqual([]);
});
