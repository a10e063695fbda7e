import { expect, it } from "vitest";
import { type Copies, selectLostBackups } from "./machine-backups.ts";

const M2 = { name: "m2", machineId: "2c4f0e6a9b1d4e7f8a3b5c6d7e8f9a0b" };
const BACKUP = { volume: "db", volumeId: "db-1", server: "m2", isOffSite: false, isConsistent: true };
const VOLUME = { id: "db-1", path: "/var/lib/rkt/volumes/db", machineId: "1", state: "in-use" };
const select = (changes: Partial<Copies>) =>
  selectLostBackups(M2, {
    machines: [{ name: "m1", machineId: "1" }, M2],
    backups: [BACKUP],
    volumes: [VOLUME],
    ...changes,
  });

it("ignores backups that are off-site or on another server", () => {
  expect(
    select({
      backups: [
        { ...BACKUP, isOffSite: true },
        { ...BACKUP, server: "m1" },
      ],
    }),
  ).toEqual([]);
});

it("finds the backups of an offline server whose name fleetd does not know", () => {
  expect(select({ backups: [{ ...BACKUP, server: "2c4f0e6a" }] })).toMatchObject([{ volume: "db", count: 1 }]);
});

it.each([
  [{ state: "in-use" }, false],
  [{ state: "unused" }, false],
  [{ state: "offline" }, true],
  [{ state: "lost" }, true],
  [{ state: "removed" }, true],
  [{ machineId: M2.machineId }, true],
  [{ id: "db-2" }, true],
])("with a volume that has %j, the backups are the last copy: %s", (changes, isLastCopy) => {
  expect(select({ volumes: [{ ...VOLUME, ...changes }] })).toMatchObject([{ volume: "db", count: 1, isLastCopy }]);
});

it.each([
  [{ isOffSite: true }, false],
  [{ server: "m1" }, false],
  [{ server: "m1", isConsistent: false }, true],
  [{ server: "removed-earlier" }, true],
])("with another backup that has %j, the backups of a deleted volume are the last copy: %s", (changes, isLastCopy) => {
  expect(select({ volumes: [], backups: [BACKUP, { ...BACKUP, ...changes }] })).toMatchObject([
    { count: 1, isLastCopy },
  ]);
});
