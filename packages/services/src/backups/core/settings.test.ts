import { expect, it } from "vitest";
import { adoptLocation } from "./settings.ts";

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
