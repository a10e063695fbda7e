import { expect, it } from "vitest";
import { ALIGNMENT, type LayoutInput, planLayout, planMirrorLayouts, planReplacement, rootOf } from "./layout.ts";

const entry = (number: number, name: string, startMiB: number, sizeMiB: number) => ({
  number,
  name,
  start: startMiB * ALIGNMENT,
  size: sizeMiB * ALIGNMENT,
  type: "T",
  guid: `ABC-${number}`,
  attributes: "",
});
const image = [
  entry(1, "bios", 1, 1),
  entry(2, "esp", 2, 97),
  entry(3, "keelson-bootlog", 99, 1),
  entry(4, "root", 100, 900),
];
const present = [
  entry(1, "boot", 1, 500),
  entry(2, "data", 5_000, 1_000),
  entry(3, "root", 6_000, 1),
  entry(7, "more", 7_000, 1),
];
const plan = (changes: Partial<LayoutInput>) =>
  planLayout({ image, present, diskBytes: 8_000 * 2 ** 20, keep: [], configBytes: 100, ...changes });

it("leaves the boot partitions in their places, gives root the rest, and keeps no GUID of the image", () => {
  const { own, deleted } = plan({});
  expect(own.map(({ name, start, size }) => `${name} ${start / ALIGNMENT}-${(start + size) / ALIGNMENT}`)).toEqual([
    "bios 1-2",
    "esp 2-99",
    "keelson-bootlog 99-100",
    "root 105-7999",
    "keelson-config 100-105",
  ]);
  expect(own.filter(({ guid }) => guid !== undefined)).toEqual([]);
  expect(deleted).toEqual(present);
});

it.each(["data", "2", "abc-2"])("keeps %s under a free number, and ends root before it", (word) => {
  const { own, kept } = plan({ keep: [word, "more"] });
  expect(kept).toEqual([
    { ...present[1], newNumber: 8 },
    { ...present[3], newNumber: 7 },
  ]);
  expect(Math.max(...own.map(({ start, size }) => start + size))).toBe(5_000 * ALIGNMENT);
});

it.each([
  [{ keep: ["Data"] }, "no partition Data to keep; the disk has 1 boot, 2 data"],
  [{ keep: ["boot"] }, "the system needs the first 1.1 GB"],
  [{ keep: ["3"] }, "the system has its own root"],
  [{ diskBytes: 1_005 * 2 ** 20 }, "too small"],
  [{ image: present }, "no disk.img"],
])("refuses case %#", (changes, why) => {
  expect(() => plan(changes)).toThrow(why);
});

const blank = (mebibytes: number): LayoutInput => ({
  image,
  present: [],
  diskBytes: mebibytes * 2 ** 20,
  keep: [],
  configBytes: 0,
});

it("ends both roots of a mirror 1 % before the end of the smaller disk, so that a smaller replacement fits", () => {
  const layouts = planMirrorLayouts([blank(20_000), blank(10_000)]);
  expect(layouts.map(rootOf).map(({ start, size }) => (start + size) / ALIGNMENT)).toEqual([9_900, 9_900]);
  const model = layouts[0]?.own ?? [];
  expect(planReplacement(model, [], 9_901 * 2 ** 20).own).toEqual(model);
  expect(() => planReplacement(model, [], 9_900 * 2 ** 20)).toThrow("too small");
});

it("keeps a partition that only one disk of a mirror has, and refuses a name that neither has", () => {
  const plan = (name: string) =>
    planMirrorLayouts([
      { ...blank(10_000), keep: [name] },
      { ...blank(10_000), keep: [name], present: [entry(6, "data", 5_000, 100)] },
    ]);
  expect(
    plan("data").map((layout) => [layout.kept.length, (rootOf(layout).start + rootOf(layout).size) / ALIGNMENT]),
  ).toEqual([
    [0, 5_000],
    [1, 5_000],
  ]);
  expect(() => plan("dada")).toThrow("no partition dada");
});
