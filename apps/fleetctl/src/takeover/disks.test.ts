import type { Mount } from "@keelson/host/proc";
import { expect, it } from "vitest";
import { isInsideRamDisk, placeCopy } from "./disks.ts";

const USUAL = "/var/lib/rkt/volumes/shop_db";
const mountOf = (number: string, mount: string, root = "/"): Mount => ({
  number,
  root,
  mount,
  isReadOnly: false,
  type: "ext4",
  device: number,
});

it.for<[string, string, Mount[], string | undefined]>([
  ["on the system's disk", "/var/lib/docker", [], USUAL],
  ["there, while Keelson has a disk", "/var/lib/docker", [mountOf("2", "/var/lib/rkt")], USUAL],
  ["in a directory of a second disk", "/mnt/docker", [mountOf("2", "/mnt")], "/mnt/keelson-volumes/shop_db"],
  [
    "mounted from there",
    "/var/lib/docker",
    [mountOf("2", "/mnt"), mountOf("2", "/var/lib/docker", "/docker")],
    "/mnt/keelson-volumes/shop_db",
  ],
  ["on Keelson's disk", "/mnt/docker", [mountOf("2", "/mnt"), mountOf("2", "/var/lib/rkt", "/rkt")], USUAL],
  ["on a disk of its own", "/var/lib/docker", [mountOf("2", "/var/lib/docker")], undefined],
])("places the copy if Docker's data is %s", ([, root, mounts, place]) => {
  expect(placeCopy([mountOf("1", "/"), ...mounts], `${root}/volumes/shop_db/_data`, USUAL)).toBe(place);
});

it.for([
  ["/mnt/ram/cache", true],
  ["/mnt/ram", false],
  ["/srv/cache", false],
  ["/tmp/cache", false],
] as const)("tells whether a reboot deletes the volume %s: %s", ([path, expected]) => {
  const inMemory = ["/mnt/ram", "/tmp"].map((mount) => ({ ...mountOf("0:9", mount), type: "tmpfs" }));
  expect(isInsideRamDisk([mountOf("8:1", "/"), ...inMemory], path)).toBe(expected);
});
