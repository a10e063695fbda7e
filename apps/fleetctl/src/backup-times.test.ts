import { expect, it } from "vitest";
import { describeSpans } from "./backup-times.ts";

const MINUTE_MS = 60_000;
const span = (from: number, until: number) => ({ subject: "db", fromMs: from * MINUTE_MS, untilMs: until * MINUTE_MS });

it("names the times that a log can restore, and the gaps between them", () => {
  expect(describeSpans([span(0, 10)])).toEqual([
    expect.stringMatching(/^db can return to any second from .* to .*\.$/),
  ]);
  expect(describeSpans([span(0, 10), span(13, 20)])).toEqual([
    expect.stringContaining("except for these gaps"),
    expect.stringMatching(/^ {2}from .* \(3m\)$/),
  ]);
});

it("shows only the latest of many gaps", () => {
  const lines = describeSpans(Array.from({ length: 16 }, (_, i) => span(10 * i, 10 * i + 9)));
  expect([lines.length, lines[1]]).toEqual([12, expect.stringContaining("5 earlier ones")]);
});
