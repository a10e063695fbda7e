import type { BackupSettings } from "@keelson/service-records/schemas";
import { expect, it } from "vitest";
import { adoptLocation, findCredentials } from "./settings.ts";

const locate = (id: string, url: string, file: string) => ({ id, url, createdMs: 0, sealed: { keyId: "key", file } });

it("applies a corrected key file to the backups from before the credentials were rotated", () => {
  const other = locate("a", "sftp:host:/backups", "first");
  const known = [other, locate("b", "s3:bucket", "second"), locate("c", "s3:bucket", "second")];
  const source = locate("c", "/mnt/rescued", "corrected");
  expect(adoptLocation(known, source)).toEqual([other, { ...source, id: "b" }, source]);
});

it("leaves the known locations alone if the state comes from a server's disk", () => {
  const known = [locate("a", "s3:bucket", "first")];
  const source = locate("server-m1", "/mnt/disk", "none");
  expect(adoptLocation(known, source)).toEqual([...known, source]);
});

it("opens the backups of a lost cluster with the present credentials of the same place", () => {
  const lost = { ...locate("a", "s3:bucket/prod", "revoked"), isReadOnly: true as const };
  const other = { ...locate("b", "s3:bucket/other", "own"), isReadOnly: true as const };
  const present = locate("c", "s3:bucket/prod/resumed-2027-01-05-1f", "new");
  const settings = { location: "c", locations: [lost, other, present] } as BackupSettings;
  expect(findCredentials(settings, lost)).toBe(present);
  expect(findCredentials(settings, other)).toBe(other);
});
