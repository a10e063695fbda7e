import { expect, it } from "vitest";
import { chooseDirectoryOwner, chooseOwner, isSharedWithGroup } from "./owners.ts";

it.each([
  [999, "", "999:5", "999:5"],
  [999, "postgres", "999:5", "999:5"],
  [501, "70:71", "70:71", "70:71"],
  [501, "", "501:5", "0:0"],
  [501, "node", undefined, "501:5"],
  [501, undefined, undefined, "0:0"],
])("chooses the owner of a file of %i for the user %j when 501 deploys", (uid, user, file, directory) => {
  expect([chooseOwner, chooseDirectoryOwner].map((choose) => choose({ uid, gid: 5 }, user, 501))).toEqual([
    file,
    directory,
  ]);
});

it.each([
  [44, "664", 20, true],
  [0, "664", 0, true],
  [44, "644", 20, false],
  [20, "664", 20, false],
])("knows whether the group %i is meant to write with the mode %s when %i deploys", (gid, mode, ownGid, isShared) => {
  expect(isSharedWithGroup({ gid, mode: Number.parseInt(mode, 8) }, ownGid)).toBe(isShared);
});
