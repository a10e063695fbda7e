import { expect, it } from "vitest";
import { isMountedIn, isWritableIn } from "./mounts.ts";

const MACHINE = [
  { number: "8:1", root: "/deploy/var", mount: "/var" },
  { number: "8:1", root: "/deploy/1", mount: "/" },
  { number: "8:2", root: "/", mount: "/data" },
];

it.each([
  ["the volume", "/var/db", "8:1", "/deploy/var/db", "/var/db", true],
  ["a file in it", "/var/db", "8:1", "/deploy/var/db/f", "/f", true],
  ["a volume with a longer name", "/var/db", "8:1", "/deploy/var/db2", "/db", false],
  ["the same path of another disk", "/var/db", "8:2", "/deploy/var/db", "/db", false],
  ["a directory above it", "/var/db", "8:1", "/deploy/var", "/host/var", false],
  ["a whole disk", "/data", "8:2", "/", "/db", true],
  ["a disk as a part of the whole machine", "/data", "8:2", "/", "/host/data", false],
])("judges a container that mounts %s", (_, path, number, root, mount, expected) => {
  expect(isMountedIn(path, MACHINE, [{ number, root, mount }])).toBe(expected);
});

it.each([
  ["the directory", "/var/db", ["8:1 /deploy/var/db /db rw"], true],
  ["the directory read-only", "/var/db", ["8:1 /deploy/var/db /db ro"], false],
  ["a file in it", "/var/db", ["8:1 /deploy/var/db/f /f rw"], true],
  ["the directory above it", "/var/db/17", ["8:1 /deploy/var/db /db rw"], true],
  ["a directory with a longer name", "/var/db", ["8:1 /deploy/var/db2 /db rw"], false],
  ["the same path of another disk", "/var/db", ["8:2 /deploy/var/db /db rw"], false],
  ["a whole disk at the same path", "/data", ["8:2 / /data rw"], true],
  ["a disk inside it", "/var", ["8:3 /db /db rw"], true],
  ["the whole machine", "/data", ["8:1 /deploy/1 /host rw", "8:2 / /host/data rw"], false],
  ["the whole machine and the directory", "/data", ["8:1 /deploy/1 /host ro", "8:2 / /db rw"], true],
])("decides whether a container that mounts %s writes to a directory", (_, path, lines, expected) => {
  const container = lines
    .map((line) => line.split(" "))
    .map(([number = "", root = "", mount = "", mode]) => ({ number, root, mount, isReadOnly: mode === "ro" }));
  const machine = [...MACHINE, { number: "8:3", root: "/", mount: "/var/disk" }];
  expect(isWritableIn(path, machine, container)).toBe(expected);
});
