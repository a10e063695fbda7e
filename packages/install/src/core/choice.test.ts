import { expect, it } from "vitest";
import { checkOtherDisks, chooseDisk, chooseDisks, type Disk } from "./choice.ts";

const DISKS: readonly Disk[] = [
  { path: "/dev/sda", bytes: 500e9, model: "Samsung SSD 870", serial: "S4X1", transport: "sata", contents: [] },
  { path: "/dev/sdb", bytes: 4e12, model: "WDC (Red+)", serial: "S4X12", transport: "sata", contents: [] },
  {
    path: "/dev/nvme0n1",
    bytes: 1e12,
    model: "Samsung 980",
    serial: "N1",
    transport: "nvme",
    contents: [],
    obstacle: "is in use by /",
  },
];

it.each([
  ["/dev/sdb", "/dev/sdb"],
  ["serial=s4x1", "/dev/sda"],
  ["model=Samsung*", "/dev/sda"],
  ["model=Samsung_SSD_870", "/dev/sda"],
  ["model = WDC (Red+)", "/dev/sdb"],
  ["size >= 500GB, size < 0.6t", "/dev/sda"],
  ["size>=500GiB,transport=sata", "/dev/sdb"],
])("%s is %s", (choice, path) => {
  expect(chooseDisk(DISKS, choice).path).toBe(path);
});

it.each<readonly [string, string | RegExp]>([
  ["any", /2 disks fit any.*serial S4X1\).*serial S4X12/s],
  ["transport=nvme", "/dev/nvme0n1 is in use by /"],
  ["/dev/sda1", "no whole disk fits"],
  ...["", "sda", "size>100", "serial=", "serial=S4X1,"].map((choice) => [choice, "names no disk"] as const),
])("refuses %j", (choice, why) => {
  expect(() => chooseDisk(DISKS, choice)).toThrow(why);
});

it.each([
  [["serial=S4X12", "/dev/sda"], false, ["/dev/sdb", "/dev/sda"]],
  [["transport=sata"], true, ["/dev/sda", "/dev/sdb"]],
])("makes a mirror of %j", (choices, needsMirror, paths) => {
  expect(chooseDisks(DISKS, choices, needsMirror).map(({ path }) => path)).toEqual(paths);
});

it.each([
  [["/dev/sda"], "asks for a mirror"],
  [["/dev/sda", "serial=S4X1"], "are the same disk"],
  [["/dev/sda", "/dev/sdb", "/dev/sdc"], "or two for a mirror"],
])("makes no mirror of %j", (choices, why) => {
  expect(() => chooseDisks(DISKS, choices, true)).toThrow(why);
});

it("names the other half of an array that the installation breaks, unless the operator leaves it", () => {
  const half = { ...(DISKS[1] as Disk), contents: [{ name: "", type: "linux_raid_member", uuid: "old" }] };
  expect(() => checkOtherDisks([half], ["old"], [])).toThrow("erase it with --erase /dev/sdb");
  expect(() => checkOtherDisks([half], ["old"], [half])).not.toThrow();
  expect(() => checkOtherDisks([half], ["another"], [])).not.toThrow();
});
