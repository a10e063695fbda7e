import { describe, expect, it } from "vitest";
import { type DiskRequest, describeContents, findAgain, planDisks } from "./disks.ts";
import type { Block } from "./survey.ts";

const block = (name: string, more: Partial<Block> = {}): Block => ({
  name,
  kname: name,
  type: "part",
  size: 500e9,
  ro: 0,
  "log-sec": 512,
  ...more,
});
const disk = (name: string, serial: string, children: Block[] = [], more: Partial<Block> = {}) =>
  block(name, { type: "disk", serial, children, ...more });
const root = (name: string) => block(name, { fstype: "ext4", mountpoint: "/", fsused: 3e9 });
const member = (name: string, children: Block[] = []) =>
  block(name, { fstype: "linux_raid_member", uuid: "1234", children });

const SYSTEM = disk("sda", "A", [root("sda1")]);
const DATA = disk("sdb", "B", [block("sdb1", { fstype: "xfs", label: "photos" })]);
const MIRROR = [disk("sda", "A", [member("sda1", [root("md2")])]), disk("sdb", "B", [member("sdb1", [root("md2")])])];
/** A rescue system need not assemble the array. */
const RESCUE = [disk("sda", "A", [member("sda1")]), disk("sdb", "B", [member("sdb1")])];

function plan(blocks: Block[], request: Partial<DiskRequest> = {}) {
  const aliases = new Map([["/dev/disk/by-id/ata-B", "/dev/sdb"]]);
  return planDisks({ blocks, aliases }, { disks: [], erase: [], leave: [], isAsked: false, ...request });
}

describe("the disks of a server", () => {
  it.each<[string, Block[], Partial<DiskRequest>, string]>([
    [
      "the only disk beside a configuration drive and zram",
      [DATA, disk("vdb", "", [], { size: 1e6 }), disk("zram0", "")],
      {},
      "B",
    ],
    ["the halves of a mirror", MIRROR, {}, "A B"],
    ["the halves of a mirror, in a rescue system", RESCUE, {}, "A B"],
    ["the system's disk and an equal, empty one", [SYSTEM, disk("sdb", "B")], {}, "A B"],
    ["an equal disk with data, if the operator is asked", [SYSTEM, DATA], { isAsked: true }, "A B"],
    ["the system's disk beside a larger one", [SYSTEM, { ...DATA, size: 4e12 }], {}, "A"],
    ["the system's mirror beside a third disk", [...MIRROR, disk("sdc", "C")], {}, "A B"],
    ["the disks that are named", [SYSTEM, DATA], { disks: ["/dev/disk/by-id/ata-B", "serial=A"] }, "B A"],
    ["one half, if the other is left", MIRROR, { leave: ["/dev/sda"] }, "B"],
    ["one half, if the other is erased", MIRROR, { erase: ["/dev/sdb"] }, "A"],
  ])("uses %s", (_, blocks, request, serials) => {
    expect(
      plan(blocks, request)
        .system.map(({ serial }) => serial)
        .join(" "),
    ).toBe(serials);
  });

  it.each<[RegExp, Block[], Partial<DiskRequest>]>([
    [/name the disk for the system, such as serial=A.*"photos"/s, [SYSTEM, DATA], {}],
    [/name the disk/, [...RESCUE, disk("sdc", "C")], { isAsked: true }],
    [/add: --erase serial=B/, RESCUE, { disks: ["serial=A"] }],
    [/add: --erase serial=A/, [SYSTEM, DATA], { disks: ["serial=B"] }],
    [/no disk fits serial=X/, MIRROR, { disks: ["serial=X"] }],
    [/several disks fit any/, MIRROR, { disks: ["any"] }],
    [/is named twice/, MIRROR, { disks: ["/dev/sda", "serial=A"] }],
    [/one disk, or two/, MIRROR, { disks: ["a", "b", "c"] }],
    [/no disk for Keelson OS.*4096/s, [{ ...SYSTEM, "log-sec": 4_096 }], {}],
    [/is read-only/, [{ ...SYSTEM, ro: 1 }], { disks: ["any"] }],
  ])("refuses with %s", (message, blocks, request) => {
    expect(() => plan(blocks, request)).toThrow(message);
  });

  it("names an array once, with both of its disks", () => {
    expect(describeContents(plan(MIRROR).system, true)).toEqual(["md2 (ext4, at /, 3.0 GB used) on A and B"]);
  });

  it("finds a disk again under another name, and never guesses", () => {
    const identityOf = (one: Block) => plan([one]).system.map(({ identity }) => identity);
    const find = (one: Block, blocks: Block[], aliases: [string, string][] = []) =>
      identityOf(one).map((identity) => findAgain(identity, { blocks, aliases: new Map(aliases) }));
    expect(find(SYSTEM, [disk("sda", "B"), disk("sdb", "A")])).toEqual(["/dev/sdb"]);
    const twins = [disk("vda", "B"), disk("vdb", "B")];
    expect(find(DATA, twins, [["/dev/disk/by-id/ata-B", "/dev/vda"]])).toEqual(["/dev/vda"]);
    expect(find(disk("xvda", "", [], { ptuuid: "77" }), [disk("sda", "", [], { ptuuid: "77" })])).toEqual(["/dev/sda"]);
    expect(() => find(DATA, twins)).toThrow("does not find /dev/sdb");
    expect(() => find(SYSTEM, [disk("sda", "A", [], { size: 1e12 })])).toThrow("does not find /dev/sda");
  });
});
