import { withSeeds } from "@keelson/testkit";
import { expect, it } from "vitest";
import { intersectSpans, mergeSpans, type Span, selectCover } from "./stretches.ts";

const span = (from: number, until: number): Span => ({ fromMs: from * 60_000, untilMs: until * 60_000 });

it("merges spans that overlap or touch, and leaves the gaps", () => {
  expect(mergeSpans([span(20, 30), span(0, 10), span(2, 4), span(10, 12)])).toEqual([span(0, 12), span(20, 30)]);
});

it("finds the times that are in both lists", () => {
  expect(intersectSpans([span(0, 10), span(20, 30)], [span(5, 25)])).toEqual([span(5, 10), span(20, 25)]);
});

it("covers a log with its newest backup and those that reach further back", () => {
  const spans = [span(0, 40), span(0, 48), span(24, 72), span(48, 90), span(48, 91)];
  expect(selectCover(spans, 0)).toEqual([span(48, 91), span(0, 48)]);
  expect(selectCover(spans, span(50, 50).fromMs)).toEqual([span(48, 91)]);
});

it("stretches: a cover has every time since its horizon that any span has", async () => {
  await withSeeds("stretches", {
    seeds: 200,
    run({ rng }) {
      const starts = Array.from({ length: rng.between(0, 12) }, () => rng.below(100));
      const spans = starts.map((from) => span(from, from + rng.below(30)));
      const recent = [span(rng.below(60), 200)];
      const cover = selectCover(spans, recent[0]?.fromMs ?? 0);
      expect(intersectSpans(cover, recent)).toEqual(intersectSpans(spans, recent));
    },
  });
});
