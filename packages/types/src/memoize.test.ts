import { expect, it } from "vitest";
import { memoize } from "./memoize.ts";

it("calculates again only for another object or other arguments", () => {
  const label = memoize(({ name }: { name: string }, suffix: string) => [name + suffix]);
  const web = { name: "web" };
  const first = label(web, "@1");
  expect(label({ name: "web" }, "@1")).not.toBe(first);
  expect(label(web, "@1")).toBe(first);
  expect(label(web, "@2")).toEqual(["web@2"]);
});
