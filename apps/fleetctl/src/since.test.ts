import { expect, it } from "vitest";
import { formatTime, parseSince } from "./since.ts";

it.each([
  ["90m", "2027-01-10 10:30:00"],
  ["2 days ago", "2027-01-08 12:00:00"],
  ["-1h30m", "2027-01-10 10:30:00"],
  ["3:00", "2027-01-10 03:00:00"],
  ["23:00", "2027-01-09 23:00:00"],
  ["yesterday", "2027-01-09 00:00:00"],
  ["2027-01-02", "2027-01-02 00:00:00"],
  ["2027-01-02 03:04", "2027-01-02 03:04:00"],
])("--since %s is %s", (text, time) => {
  expect(formatTime(parseSince(text, new Date("2027-01-10T12:00")))).toBe(time);
});

it.each(["", "soon", "25:00", "2027-13-01", "infinity"])("refuses --since %j", (text) => {
  expect(() => parseSince(text)).toThrow("is neither");
});
