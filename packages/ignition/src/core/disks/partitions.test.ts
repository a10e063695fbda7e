import { expect, it } from "vitest";
import { readConfig } from "../config.ts";
import { planPartitions } from "./partitions.ts";
import type { PartitionEntry, PartitionTable } from "./table.ts";

const MIB = 2048;
const LAST = 1000 * MIB - 1;

const entry = (number: number, startMiB: number, sizeMiB: number, name = ""): PartitionEntry => ({
  number,
  start: startMiB * MIB,
  size: sizeMiB * MIB,
  type: "0FC63DAF-8483-4772-8E79-3D69D8477DE4",
  guid: `00000000-0000-0000-0000-00000000000${number}`,
  name,
  attributes: "",
});

const tableOf = (entries: readonly PartitionEntry[]): PartitionTable => ({
  guid: "",
  sectorBytes: 512,
  first: MIB,
  last: LAST,
  lastBefore: LAST,
  entries,
});

/** Returns the changes and the resulting partitions as `number: start+size name` in MiB. */
function plan(partitions: readonly object[], entries: readonly PartitionEntry[], table: Partial<PartitionTable> = {}) {
  const storage = { disks: [{ device: "/dev/a", partitions }] };
  const { config, findings } = readConfig(JSON.stringify({ ignition: { version: "3.4.0" }, storage }));
  const [disk] = config?.storage.disks ?? [];
  if (disk === undefined) throw new Error(findings[0]?.message);
  const planned = planPartitions(disk, { ...tableOf(entries), ...table });
  return [
    planned.changes.map(({ does, number }) => `${does} ${number}`).join(", "),
    ...planned.entries.map(({ number, start, size, name }) => `${number}: ${start / MIB}+${size / MIB} ${name}`.trim()),
  ];
}

it.each([
  [
    "takes the next free numbers for those without one",
    [
      { label: "b", sizeMiB: 10 },
      { number: 1, sizeMiB: 20 },
      { label: "c", sizeMiB: 0 },
    ],
    [entry(2, 1, 9, "a")],
    ["create 1, create 3, create 4", "1: 10+20", "2: 1+9 a", "3: 30+10 b", "4: 40+960 c"],
  ],
  [
    "puts a partition without a start into the largest free range",
    [{ number: 3, sizeMiB: 5 }],
    [entry(1, 100, 10), entry(2, 900, 10)],
    ["create 3", "1: 100+10", "2: 900+10", "3: 110+5"],
  ],
  [
    "keeps one that has what is given",
    [
      { number: 1, label: "a" },
      { number: 2, startMiB: 20, sizeMiB: 30 },
    ],
    [entry(1, 1, 19, "a"), entry(2, 20, 30, "b")],
    ["", "1: 1+19 a", "2: 20+30 b"],
  ],
  [
    "finds one without a number by its label",
    [{ label: "b", sizeMiB: 0 }],
    [entry(1, 1, 19, "a"), entry(7, 20, 980, "b")],
    ["", "1: 1+19 a", "7: 20+980 b"],
  ],
  ["removes", [{ number: 1, shouldExist: false, wipePartitionEntry: true }], [entry(1, 1, 9)], ["remove 1"]],
  ["needs nothing removed that is not there", [{ number: 1, shouldExist: false }], [], [""]],
  [
    "replaces one that differs in the space that it leaves",
    [{ number: 1, label: "new", sizeMiB: 50, wipePartitionEntry: true }],
    [entry(1, 1, 499, "old"), entry(2, 500, 500)],
    ["replace 1", "1: 1+50 new", "2: 500+500"],
  ],
  [
    "resizes",
    [{ number: 1, sizeMiB: 0, resize: true }],
    [entry(1, 1, 9, "a"), entry(2, 100, 10)],
    ["resize 1", "1: 1+99 a", "2: 100+10"],
  ],
])("%s", (_, partitions, entries, expected) => {
  expect(plan(partitions, entries)).toEqual(expected);
});

it("keeps the GUID and type of a partition that is resized, and makes new ones for one that is replaced", () => {
  const changed = (flag: object) => {
    const { config } = readConfig(
      JSON.stringify({
        ignition: { version: "3.4.0" },
        storage: { disks: [{ device: "/dev/a", partitions: [{ number: 1, sizeMiB: 5, ...flag }] }] },
      }),
    );
    const [disk] = config?.storage.disks ?? [];
    return disk === undefined ? undefined : planPartitions(disk, tableOf([entry(1, 1, 9, "a")])).entries[0];
  };
  expect(changed({ resize: true })).toMatchObject({ guid: entry(1, 1, 9).guid, name: "a" });
  expect(changed({ wipePartitionEntry: true })).toMatchObject({ guid: undefined, name: "" });
});

it("keeps one with the rest of the disk after the disk has grown, unless it may be resized", () => {
  const disk = { last: 2 * LAST, lastBefore: LAST };
  const entries = [entry(1, 1, 999)];
  expect(plan([{ number: 1, sizeMiB: 0 }], entries, disk)[0]).toBe("");
  expect(plan([{ number: 1, sizeMiB: 0, resize: true }], entries, disk)[0]).toBe("resize 1");
});

it.each([
  [
    [{ number: 1, sizeMiB: 20 }],
    "partition 1 (a) exists and has 9 MiB, not 20: set resize to change it, or wipePartitionEntry to replace it",
  ],
  [
    [{ number: 1, startMiB: 2, label: "b", resize: true }],
    'partition 1 (a) exists and starts at 1 MiB, not 2, has the label "a", not "b": set wipePartitionEntry to replace it',
  ],
  [[{ number: 1, shouldExist: false }], "partition 1 (a) exists, but should not: set wipePartitionEntry to remove it"],
  [[{ number: 3, sizeMiB: 901 }], "there is no room for partition 3 with 901 MiB: the largest free range has 900 MiB"],
  [
    [{ number: 3, startMiB: 50, sizeMiB: 901 }],
    "there is no room for partition 3 with 901 MiB at 50 MiB: the largest free range has 900 MiB",
  ],
])("refuses %j", (partitions, message) => {
  expect(() => plan(partitions, [entry(1, 1, 9, "a"), entry(2, 10, 90)])).toThrow(message);
});

it("leaves a partition at sector 128 in its place for the start 0", () => {
  const unaligned = { ...entry(1, 0, 0, "data"), start: 128, size: LAST - 127 };
  const [changes] = plan([{ number: 1, label: "data", startMiB: 0, sizeMiB: 0 }], [unaligned], { first: 34 });
  expect(changes).toBe("");
});
