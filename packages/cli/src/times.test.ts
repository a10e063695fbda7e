import { afterEach, expect, it, vi } from "vitest";
import { formatTime, parseAt, parseSince } from "./times.ts";

afterEach(() => vi.unstubAllEnvs());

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

it.each([
  ["2027-01-02T03:04Z", 0, 59_999],
  ["2027-01-02 03:04:05 UTC", 5_000, 5_999],
  ["2027-01-02 04:04:05.678901+01", 5_678, 5_678],
])("replays a log until the beginning of %s, and takes a backup until its end", (text, exactMs, atMs) => {
  const minuteMs = Date.UTC(2027, 0, 2, 3, 4);
  expect(parseAt(text)).toEqual({ atMs: minuteMs + atMs, exactMs: minuteMs + exactMs });
});

it.each([
  ["Asia/Shanghai", "2027-01-02 14:03:13.123 CST", "2027-01-02T06:03:13.123Z"],
  ["America/Chicago", "2027-01-02 14:03:13 CST", "2027-01-02T20:03:13Z"],
  ["Asia/Kolkata", "2027-01-02 14:03 IST", "2027-01-02T08:33Z"],
  ["Europe/Dublin", "2027-07-02T14:03 ist", "2027-07-02T13:03Z"],
  ["Europe/Berlin", "2026-10-25 02:30:00 CEST", "2026-10-25T00:30Z"],
  ["Europe/Berlin", "2026-10-25 02:30:00 CET", "2026-10-25T01:30Z"],
  ["Europe/Berlin", "2027-01-03 14:01:07 UTC", "2027-01-03T14:01:07Z"],
  ["Europe/Berlin", "2027-01-03T14:01:07 GMT", "2027-01-03T14:01:07Z"],
  ["Europe/Berlin", "2027-01-03T14:01:07", "2027-01-03T13:01:07Z"],
  ["Europe/Berlin", "2027-01-02 14:03:13.123 +08", "2027-01-02T06:03:13.123Z"],
  ["Europe/Berlin", "2027-01-02T14:03:13-03", "2027-01-02T17:03:13Z"],
  ["Europe/Berlin", "2027-01-02T14:03:13.5-03:30", "2027-01-02T17:33:13.500Z"],
  ["Europe/Berlin", "2027-01-02 14:03:13 +0545", "2027-01-02T08:18:13Z"],
])("in %s, reads %s as %s", (zone, text, instant) => {
  vi.stubEnv("TZ", zone);
  expect(parseAt(text).exactMs).toBe(Date.parse(instant));
});

it.each([
  ["UTC", "2027-01-02 14:03:13 CST"],
  ["Asia/Singapore", "2027-01-02 14:03:13 CST"],
  ["America/New_York", "2027-07-02 14:03:13 EST"],
  ["Europe/Berlin", "2027-01-02 14:03:13 CEST"],
  ["Europe/Berlin", "2027-03-28 02:30:00 CET"],
])("in %s, refuses %s and asks for an offset", (zone, text) => {
  vi.stubEnv("TZ", zone);
  expect(() => parseAt(text)).toThrow("Replace it with its offset from UTC");
});

it.each(["2027-01-02 CST 14:03", "2027-01-02 14:03 (CST)", "2027-01-02 14:03 PST+8", "2027-01-02 25:03 CST"])(
  "refuses --at %s",
  (text) => {
    expect(() => parseAt(text)).toThrow("is neither");
  },
);
