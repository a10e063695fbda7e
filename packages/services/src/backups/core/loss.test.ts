import type { Backup, VolumeRecord } from "@keelson/service-records/schemas";
import { expect, it } from "vitest";
import { addBackup } from "./loss.ts";

const MEGABYTE = 2 ** 20;
const DATABASE = { files: 1_200, sizeBytes: 39 * MEGABYTE, oldestFileMs: 0 };

/** Adds backups at the times 100, 200 and so on, and returns the reason that each one is marked with. */
function findLosses(contents: Partial<Backup>[], volume: Partial<VolumeRecord> = {}): (string | undefined)[] {
  let backups: Backup[] = [];
  for (const [i, content] of contents.entries()) {
    const backup = { id: "", snapshot: "", cause: "schedule", atMs: 100 * (i + 1), stamp: { lineage: "" } } as const;
    backups = addBackup({ ...volume, backups } as VolumeRecord, { ...backup, ...DATABASE, ...content });
  }
  return backups.map(({ loss }) => loss?.message);
}

it.each([
  ["a new database of the same size", { sizeBytes: 38 * MEGABYTE, oldestFileMs: 250 }, "all of its files are new"],
  ["deleted files", { files: 300 }, "it has 300 files instead of 1200"],
  ["a tenth of the size", { sizeBytes: MEGABYTE }, "it has shrunk from 39M to 1.0M"],
])("marks the backup before %s", (_, content, reason) => {
  expect(findLosses([{}, {}, content, content])).toEqual([undefined, reason, undefined, undefined]);
});

it("notices a single file that was created again, unless it is as large as before", () => {
  const file = { files: 1, sizeBytes: 500_000 };
  expect(findLosses([file, { ...file, oldestFileMs: 150 }])).toEqual([undefined, undefined]);
  expect(findLosses([file, { files: 1, sizeBytes: 8_192, oldestFileMs: 150 }])[0]).toBe("all of its files are new");
});

it("takes neither a move, a restore nor the turnover of a cache for a loss", () => {
  expect(findLosses([{}, { oldestFileMs: 150 }], { arrivedMs: 150 })).toEqual([undefined, undefined]);
  const replaced = { operation: "restored", atMs: 150 };
  expect(findLosses([{}, { files: 3, stamp: { lineage: "restored" } }], { replaced })).toEqual([undefined, undefined]);
  expect(findLosses([{}, { oldestFileMs: 150 }, { oldestFileMs: 250 }]).slice(1)).toEqual([undefined, undefined]);
});

it("notices a loss although the log has begun again", () => {
  expect(findLosses([{}, { files: 20, stamp: { lineage: "new log" } }])[0]).toBe("it has 20 files instead of 1200");
});
