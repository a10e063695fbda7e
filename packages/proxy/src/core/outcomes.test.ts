import { expect, it } from "vitest";
import { generalizePath, NO_OUTCOMES, subtractOutcomes } from "./outcomes.ts";

it("subtracts two readings, also across a reload", () => {
  const before = { requests: 50, answered: 40, failed: 2, abandoned: 5, open: 3, bytes: 900 };
  expect(subtractOutcomes({ ...before, requests: 52, answered: 43, open: 2 }, before)).toEqual({
    ...NO_OUTCOMES,
    requests: 2,
    answered: 3,
    open: 2,
  });
  const reloaded = { requests: 4, answered: 1, failed: 2, abandoned: 6, open: 0, bytes: 10 };
  expect(subtractOutcomes(reloaded, before)).toEqual({ ...reloaded, abandoned: 1 });
});

it.each([
  ["shop.example/", "/"],
  ["/feed.xml?key=secret", "/feed.xml"],
  ["shop.example/v1/orders/1234/items", "/v1/orders/*"],
  ["/reset/6f0ba0a3a35f82c612ed1581", "/reset/*"],
  ["/<script>/@channel", "/*/*"],
])("names the path of %s as %s", (target, path) => {
  expect(generalizePath(target)).toBe(path);
});
