import { expect, it } from "vitest";
import { type Mark, presentAbsences, presentDay, presentHistory, type Timeline } from "./history.ts";

const restart = (minute: number, count: number, reason?: string): Mark => {
  return { kind: "restart", atMs: 60_000 * minute, machine: "m1", unit: "web@1.service", count, reason };
};
const MARKS: Mark[] = [
  { kind: "deploy", atMs: 0, revision: 1 },
  { kind: "deploy", atMs: 1, revision: 12 },
  restart(5, 2, "ran out of memory"),
  restart(10, 1, "ran out of memory"),
  restart(60, 1, "ran out of memory"),
  restart(61, 1),
  { kind: "boot", atMs: 9e6, machine: "m2" },
];

it("lists a crash loop as one event, and keeps each of its marks for the graphs", () => {
  const timeline = {} as Timeline;
  const revisions = [{ revision: 12, cause: "image web:2" }];
  const { marks, events } = presentHistory({ day: timeline, recent: timeline, marks: MARKS, revisions });
  expect(marks).toHaveLength(MARKS.length);
  expect(events.map(({ text }) => text)).toEqual([
    "m2 booted",
    "Restart: web@1 on m1 was restarted",
    "Restart: web@1 on m1 ran out of memory",
    "3 restarts. The last time, web@1 on m1 ran out of memory",
    "Deploy of revision 12: image web:2",
    "Deploy of revision 1",
  ]);
  expect(events[3]).toMatchObject({ atMs: 300_000, untilMs: 600_000 });
});

it("sums up the day, and says nothing about a calm one", () => {
  const summary = "In 24 hours: 5 restarts, 1,204 failed requests, 2 deploys, 1 reboot";
  expect([presentDay({ errors: 1_204, marks: MARKS }), presentDay({ errors: 0, marks: [] })]).toEqual([summary, ""]);
});

it("names the machines whose history is missing", () => {
  const outdated = Array.from({ length: 7 }, (_, i) => ({ machine: `w${i}`, cause: "outdated" as const }));
  expect(presentAbsences([{ machine: "m2", cause: "unreachable" }, ...outdated]).map(({ text }) => text)).toEqual([
    expect.stringContaining("no answer from m2,"),
    expect.stringContaining("w0, w1, w2, w3, w4 and 2 more. It needs Keelson 0.6.0"),
  ]);
});
