import type { UnitStatus } from "@keelson/unit";
import { expect, it } from "vitest";
import {
  canFailOpen,
  describeAnswer,
  noteCheck,
  noteStatus as noteStatusAt,
  type Readiness,
  STOPPED,
} from "./readiness.ts";
import { reportHealth } from "./report.ts";

const noteStatus = (state: Readiness, status: UnitStatus) => noteStatusAt(state, status, 0);

const ACTIVE: UnitStatus = {
  name: "web@1.service",
  loadState: "loaded",
  activeState: "active",
  subState: "running",
  invocationId: "a",
};
const UP = noteStatus({ ...STOPPED, isStarted: true }, ACTIVE);
const READY = noteCheck(UP, undefined, 0, 3);

it.each<[Partial<UnitStatus>, string, number | undefined]>([
  [{ result: "exit-code", execMainStatus: 2 }, "exited with status 2", 2],
  [{ execMainStatus: 0 }, "exited with status 0", undefined],
  [{ result: "signal", execMainStatus: 9 }, "KILL", 137],
  [{ result: "oom-kill" }, "ran out of memory", undefined],
  [{ result: "timeout" }, "exceeded TimeoutStartSec=", undefined],
  [{ result: "resources", execMainStatus: 0 }, "failed to start", undefined],
  [{ activeState: "inactive" }, "was stopped", undefined],
  [{ activeState: "active", invocationId: "b" }, "has restarted", undefined],
])("reports the status %j as: %s", (status, text, exitCode) => {
  expect(noteStatus(READY, { ...ACTIVE, activeState: "failed", ...status })).toMatchObject({
    health: "unhealthy",
    lastExit: expect.stringContaining(text),
    exitCode,
  });
});

it("ignores the end of an earlier invocation, and of a draining replica", () => {
  for (const state of [
    { ...STOPPED, isStarted: true, earlierId: "a" },
    { ...READY, health: "draining" as const },
  ])
    expect(noteStatus(state, { ...ACTIVE, activeState: "failed" })).toBe(state);
});

it("is ready only when both the container's check and the port's check pass", () => {
  expect(noteCheck(noteStatus(UP, { ...ACTIVE, statusText: "starting" }), undefined, 0, 3).health).toBe("starting");
  expect(noteCheck(UP, "closed", 0, 3)).toMatchObject({ health: "starting", healthReason: "closed" });
});

it.each([
  [1, "x", "unhealthy"],
  [3, "xx.xx", "healthy"],
  [3, "xxx", "unhealthy"],
  [3, "xxx.", "healthy"],
  [5, "xxxx", "healthy"],
])("with %i retries, the checks %s leave a replica %s", (retries, checks, health) => {
  let state = READY;
  for (const check of checks) state = noteCheck(state, check === "x" ? "closed" : undefined, 0, retries);
  expect(state.health).toBe(health);
});

it("forgets an exit after ten seconds of readiness", () => {
  expect(
    [9_999, 10_000].map((nowMs) => noteCheck({ ...READY, lastExit: "crashed" }, undefined, nowMs, 3).lastExit),
  ).toEqual(["crashed", undefined]);
});

it("is unresponsive while checks get no answer, and not after a check that ends with an error", () => {
  const silent = noteCheck(READY, "GET /up gets no response within 5s", 0, 3);
  const statusText = "unhealthy, 3 failed health checks";
  const sick = noteStatus(READY, { ...ACTIVE, statusText: `${statusText}, the last one timed out` });
  for (const state of [silent, noteStatus(silent, ACTIVE), sick]) expect(state.isUnresponsive).toBe(true);
  for (const state of [
    noteCheck(silent, describeAnswer("/up", 503), 0, 3),
    noteCheck(silent, undefined, 0, 3),
    noteStatus(silent, { ...ACTIVE, invocationId: "b" }),
    noteStatus(sick, ACTIVE),
    noteStatus(sick, { ...ACTIVE, statusText }),
  ])
    expect(state.isUnresponsive).toBe(false);
});

it("can fail open only while the process that was ready still listens", () => {
  const slow = noteCheck(READY, "too slow", 0, 1);
  const sick = noteStatus(READY, { ...ACTIVE, statusText: "unhealthy" });
  for (const state of [slow, noteCheck(slow, "too slow", 0, 1), sick, noteStatus(sick, ACTIVE)])
    expect(canFailOpen(state)).toBe(true);
  for (const state of [
    noteCheck(UP, "too slow", 0, 1),
    noteCheck(slow, "nothing listens on port 80", 0, 1),
    noteCheck(noteStatus(slow, { ...ACTIVE, invocationId: "b" }), "too slow", 0, 1),
    noteStatus(slow, { ...ACTIVE, activeState: "deactivating" }),
    { ...slow, health: "draining" as const },
  ])
    expect(canFailOpen(state)).toBe(false);
});

const KILLED = { result: "oom-kill", execMainStatus: 9 } as const;
const FINISHED = { result: "success", execMainStatus: 0 } as const;

/** Runs a replica for each of some durations in seconds. All runs but the last one end in the same way. Returns what its agent reports at the end. */
function live(runs: readonly number[], end: Partial<UnitStatus> | "unseen") {
  let [state, nowMs] = [READY, 0];
  const exits = new Set<string | undefined>();
  for (const [i, seconds] of runs.entries()) {
    const running = { ...ACTIVE, invocationId: i === 0 ? "a" : String(i) };
    state = noteCheck(noteStatusAt(state, running, nowMs), undefined, nowMs, 3);
    state = noteCheck(state, undefined, (nowMs += 1_000 * seconds), 3);
    if (i === runs.length - 1 || end === "unseen") continue;
    const waiting = { activeState: "activating", subState: "auto-restart" } as const;
    for (const phase of [{ activeState: "deactivating", subState: "stop-post" } as const, waiting, waiting]) {
      state = noteStatusAt(state, { ...running, ...end, ...phase }, (nowMs += 400));
      exits.add(state.health === "starting" ? undefined : (state.lastExit ?? "unhealthy"));
    }
  }
  const { recurringExit, isCrashLooping = false } = reportHealth(state, undefined);
  return { recurringExit, isCrashLooping, wasFaulty: exits.values().some((exit) => exit !== undefined) };
}

it.for<[string, number[], Partial<UnitStatus> | "unseen", string | undefined, boolean]>([
  ["a single crash", [500, 30], KILLED, undefined, false],
  ["two crashes in one incident", [500, 2, 30], KILLED, undefined, false],
  ["a loop", [500, 2, 2, 30], KILLED, "ran out of memory", true],
  ["a loop that has ended", [500, 2, 2, 120], KILLED, undefined, false],
  ["a kill every three minutes", [500, 180, 179], KILLED, "ran out of memory", false],
  ["such kills, once the next one is overdue", [500, 180, 180, 370], KILLED, undefined, false],
  ["a crash every hour", [3_600, 3_600, 3_600, 30], KILLED, undefined, false],
  ["a command that ends at once", [1, 1, 1, 1], FINISHED, "exited with status 0", true],
  ["quick restarts whose causes are not known", [5, 5, 5, 5], "unseen", undefined, true],
])("judges %s", ([, runs, end, recurringExit, isCrashLooping]) => {
  expect(live(runs, end)).toMatchObject({ recurringExit, isCrashLooping });
});

it("finds nothing wrong with a worker that exits with status 0 after each batch", () => {
  expect(live([60, 60, 15, 60, 1], FINISHED)).toEqual({ isCrashLooping: false, wasFaulty: false });
});
