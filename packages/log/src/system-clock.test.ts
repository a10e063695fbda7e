import { spawnSync } from "node:child_process";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { SystemClock } from "./system-clock.ts";

const DAY_MS = 86_400_000;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it("keeps delays and periods that are longer than a timer of Node, until they are disposed", () => {
  const clock = new SystemClock();
  const fired = { once: 0, repeated: 0, disposed: 0 };
  clock.after(60 * DAY_MS, () => fired.once++);
  using repeated = clock.every(60 * DAY_MS, () => fired.repeated++);
  const disposed = clock.after(60 * DAY_MS, () => fired.disposed++);
  vi.advanceTimersByTime(1_000);
  expect(fired).toEqual({ once: 0, repeated: 0, disposed: 0 });
  vi.advanceTimersByTime(59 * DAY_MS - 1_000);
  expect(fired).toEqual({ once: 0, repeated: 0, disposed: 0 });
  disposed[Symbol.dispose]();
  vi.advanceTimersByTime(DAY_MS);
  expect(fired).toEqual({ once: 1, repeated: 1, disposed: 0 });
  vi.advanceTimersByTime(60 * DAY_MS);
  expect(fired).toEqual({ once: 1, repeated: 2, disposed: 0 });
  repeated[Symbol.dispose]();
  vi.advanceTimersByTime(60 * DAY_MS);
  expect(fired.repeated).toBe(2);
});

it("continues after a delay of 0 in a process that waits for nothing else", () => {
  const module = new URL("system-clock.ts", import.meta.url).href;
  const program = `import { SystemClock } from ${JSON.stringify(module)};
    const clock = new SystemClock();
    setTimeout(() => process.exit(1), 10_000);
    setTimeout(() => clock.after(0, () => clock.after(0, () => process.exit(0))), 100);`;
  const { status } = spawnSync(process.execPath, ["--input-type=module", "--eval", program]);
  expect(status).toBe(0);
});

it("keeps no memory for timers that were cancelled", () => {
  const module = new URL("system-clock.ts", import.meta.url).href;
  const program = `import { SystemClock } from ${JSON.stringify(module)};
    const clock = new SystemClock();
    gc();
    const before = process.memoryUsage().heapUsed;
    for (let i = 0; i < 100_000; i++) clock.after(3_600_000 + i, () => {})[Symbol.dispose]();
    gc();
    console.log(process.memoryUsage().heapUsed - before);`;
  const { status, stdout } = spawnSync(process.execPath, ["--expose-gc", "--input-type=module", "--eval", program]);
  expect(status).toBe(0);
  expect(Number(stdout)).toBeLessThan(1_000_000);
});
