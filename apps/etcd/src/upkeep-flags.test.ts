import { expect, it } from "vitest";
import { toConfig } from "./config.ts";
import { upkeepOptions } from "./upkeep-flags.ts";

const optionsOf = (mode: string, retention: string) =>
  upkeepOptions((name) => ({ "auto-compaction-mode": mode, "auto-compaction-retention": retention })[name] ?? "0");

it.each([
  ["periodic", "0", undefined],
  ["periodic", "1", { periodMs: 3_600_000 }],
  ["periodic", "10m", { periodMs: 600_000 }],
  ["revision", "0", undefined],
  ["revision", "1000", { revisions: 1_000 }],
  ["revision", "5m", { revisions: 300e9 }],
  ["", "", undefined],
])("auto compaction %s %s", (mode, retention, want) => {
  expect(optionsOf(mode, retention).autoCompaction).toEqual(want);
});

it.each([
  ["adaptive", "1", /needs --auto-compaction-mode periodic/],
  ["weekly", "1", /unknown auto-compaction-mode "weekly"/],
  ["periodic", "soon", /invalid duration "soon"/],
])("refuses auto compaction %s %s", (mode, retention, text) => {
  expect(() => optionsOf(mode, retention)).toThrow(text);
});

it.each([
  [{}, undefined],
  [{ "trust-directory": "/trust" }, { historyBytes: 2 ** 26 }],
  [{ "trust-directory": "/trust", "auto-compaction-retention": "8h" }, { periodMs: 8 * 3_600_000 }],
  [{ "trust-directory": "/trust", "auto-compaction-retention": "0" }, undefined],
])("compacts by default only as a member of a Keelson cluster: %j", (flags, want) => {
  expect(toConfig(new Map(Object.entries(flags))).options.autoCompaction).toEqual(want);
});
