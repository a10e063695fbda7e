import { expect, it } from "vitest";
import { addsOwnUser, findHome } from "./own-user.ts";

it.each([
  [1000, 0, "664", true],
  [1000, 1000, "666", true],
  [1000, 1000, "664", false],
  [1000, 0, "644", false],
  [50_000, 0, "664", false],
  [0, 0, "644", false],
])("knows whether %i:%i adds itself to root's /etc/passwd with the mode %s", (uid, gid, mode, expected) => {
  const passwdAccess = { uid: 0, gid: 0, mode: Number.parseInt(mode, 8) };
  const files = { passwd: "airflow:x:50000:0::/home/airflow:/bin/sh\n", group: undefined, passwdAccess };
  expect(addsOwnUser({ uid, gid, additionalGids: [] }, files)).toBe(expected);
});

it("finds the home of an image's own user", () => {
  const files = { passwd: "root:x:0:0::/root:/bin/sh\nairflow:x:50000:0::/home/airflow:/bin/sh\n", group: undefined };
  expect(["50000", "", "nobody"].map((user) => findHome(user, files))).toEqual(["/home/airflow", undefined, undefined]);
});
