import { expect, it } from "vitest";
import { butaneOf } from "./butane.ts";
import { DEFAULT_WINDOW, describeWindow, formatWindowSettings, normalizeWindow } from "./maintenance-window.ts";

it.each([
  ["None", undefined],
  [" saturday, SUN  2:00 – 4:30 europe/berlin ", "Sat,Sun 2:00-4:30 Europe/Berlin"],
  ["Fri-Mon,Sun 22:00-24:00 UTC", "Fri,Sat,Sun,Mon 22:00-24:00 UTC"],
])("reads the maintenance window %j", (text, want) => {
  expect(normalizeWindow(text)).toBe(want);
});

it.each([
  "",
  "02:00",
  "2-5",
  "25:00-03:00",
  "02:00-02:00",
  "S 02:00-03:00",
  "02:00-03:00 Europe/Bonn",
  '2:00-3:00 UTC"',
])("refuses the maintenance window %j", (text) => {
  expect(() => normalizeWindow(text)).toThrow("maintenance window");
});

it("records and prints the time zone of the default window", () => {
  expect(normalizeWindow(DEFAULT_WINDOW)).toMatch(/^02:00-05:00 \S+$/);
  expect(describeWindow(DEFAULT_WINDOW)).toMatch(/02:00-05:00 \(\S+\) every day.*osctl update now/s);
});

it("lets a window run past midnight", () => {
  expect(formatWindowSettings("Sat 23:30-01:00 UTC")).toEqual([
    "[updates]",
    'window.start = "23:30"',
    'window.length = "90m"',
    'window.days = ["Sat"]',
    'window.time_zone = "UTC"',
  ]);
});

it("gives a new machine a window only if its cluster was created with one", () => {
  const machine = { name: "m4", role: "worker" } as const;
  expect(butaneOf(machine, { sshKeys: [] })).not.toContain("window");
  expect(butaneOf(machine, { sshKeys: [], maintenanceWindow: "02:00-05:00 UTC" })).toContain('window.length = "3h"');
});
