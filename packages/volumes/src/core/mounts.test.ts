import { expect, it } from "vitest";
import { isMountedIn } from "./mounts.ts";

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
