import { expect, it } from "vitest";
import { presentStorage, type VolumeState } from "./volumes.ts";

const HOUR_MS = 3_600_000;
const NOW_MS = 100 * HOUR_MS;
const DB: VolumeState = {
  name: "db",
  machine: "m1",
  state: "in-use",
  sizeBytes: 1.3 * 2 ** 30,
  schedule: "daily",
  backup: { succeededMs: NOW_MS - HOUR_MS },
  offSite: { succeededMs: NOW_MS - 25 * HOUR_MS },
  recoverableMs: NOW_MS - 25 * HOUR_MS,
  test: { succeededMs: NOW_MS - 72 * HOUR_MS },
  problems: [],
};
const presentRow = (changes: Partial<VolumeState>) =>
  presentStorage({ volumes: [{ ...DB, ...changes }], problems: [] }, NOW_MS).rows[0];

it("shows where a volume is, and when it was last backed up, copied and tested", () => {
  expect(presentRow({})).toEqual([
    "db",
    { text: "in use", tone: "good" },
    "m1",
    "1.3 GiB",
    "60 min ago",
    "25 hours ago",
    "3 days ago",
    "25 hours ago",
    "none",
  ]);
});

it.each<[Partial<VolumeState>, unknown]>([
  [{ backup: {} }, "never"],
  [{ backup: {}, schedule: undefined }, "not scheduled"],
  [{ backup: { succeededMs: NOW_MS + HOUR_MS } }, "just now"],
  [{ offSite: undefined }, "not set up"],
  [{ offSite: { succeededMs: 0, error: "denied" } }, { text: "failed, last success 4 days ago", tone: "bad" }],
  [{ test: { succeededMs: NOW_MS, filesOnly: "no container" } }, "just now (files only)"],
  [{ sizeBytes: 0 }, "0 B"],
  [{ state: "offline" }, { text: "offline", tone: "bad" }],
  [{ state: "archived" }, { text: "archived", tone: "off" }],
  [
    { operation: { kind: "move", activity: "copying", doneBytes: 1_024, totalBytes: 80 << 20 } },
    "move: copying, 1.0 KiB of 80 MiB",
  ],
])("shows %j as %j", (changes, cell) => {
  expect(presentRow(changes)).toContainEqual(cell);
});

it("lists errors first, and leaves warnings out of the top of the page", () => {
  const warning = { severity: "warning", message: "no off-site copies" };
  const error = { severity: "error", message: "uploads is overdue" };
  const volumes = [DB, { ...DB, name: "uploads", problems: [error] }];
  const { rows, problems, labels } = presentStorage({ volumes, problems: [warning, error] }, NOW_MS);
  expect(rows[0]?.slice(0, 2)).toEqual(["uploads", { text: "needs attention", tone: "bad" }]);
  expect(problems.map(({ text }) => text)).toEqual(["Error: uploads is overdue", "Warning: no off-site copies"]);
  expect(labels).toEqual([{ text: "backups: 1 error", tone: "bad" }]);
});
