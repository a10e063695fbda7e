import { expect, it } from "vitest";
import { RestDetector } from "./heap-at-rest.ts";

const MB = 1024 * 1024;

/** Looks at a process that uses the given processor time per second between two looks. Returns the looks at which the heap is to be collected. */
function collections(looks: readonly (readonly [cpuMs: number, heapMb: number])[], growthBytes?: number): number[] {
  const detector = new RestDetector(40 * MB, growthBytes);
  let cpuMs = 0;
  return looks.flatMap(([ms, heapMb], i) => {
    cpuMs += 5 * ms;
    return detector.look(cpuMs, heapMb * MB) ? [i] : [];
  });
}

it("collects once when the work that has filled the heap ends", () => {
  expect(
    collections([
      [900, 40],
      [10, 40],
      [10, 40],
      [900, 150],
      [900, 200],
      [5, 200],
      [5, 200],
      [5, 200],
      [5, 60],
    ]),
  ).toEqual([5]);
});

it("collects again only when the heap has grown again", () => {
  const burst = (heapMb: number) =>
    [
      [900, heapMb],
      [5, heapMb],
      [5, heapMb],
      [5, 50],
    ] as const;
  expect(collections([...burst(40), ...burst(150), ...burst(70), ...burst(150)])).toEqual([5, 13]);
});

it("does not collect while the process is busy", () => {
  expect(collections(Array.from({ length: 60 }, (_, i) => [150, 40 + 5 * i] as const))).toEqual([]);
});

it("collects a small amount of garbage only if the program asks for that", () => {
  const looks = [40, 60, 45, 50].map((heapMb) => [5, heapMb] as const);
  expect(collections(looks)).toEqual([]);
  expect(collections(looks, 2 * MB)).toEqual([1]);
});
