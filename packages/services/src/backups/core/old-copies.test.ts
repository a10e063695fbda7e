import type { Backup, OldCopy, VolumeRecord } from "@keelson/service-records/schemas";
import { expect, it } from "vitest";
import { hasUnsavedChanges } from "./old-copies.ts";

/** Its files last changed at 150, and it was backed up at 200. */
const COPY = { operation: "restore", machineId: "m1", atMs: 210, changedMs: 150, savedMs: 200, lastBackupMs: 200 };

it.each([
  ["its last backup is still there", [100, 200, 300], false],
  ["that backup has expired", [100, 300], true],
  ["an earlier backup has the same files", [160, 300], false],
])("knows whether an old copy has unsaved changes if %s", (_, times, expected) => {
  const backups = times.map((atMs) => ({ atMs }) as Backup);
  expect(hasUnsavedChanges({ backups } as VolumeRecord, COPY as OldCopy)).toBe(expected);
});
