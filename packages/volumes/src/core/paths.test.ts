import { expect, it } from "vitest";
import { checkId, keepOutermost } from "./paths.ts";

it("drops a volume inside another one, but not one whose name only begins alike", () => {
  expect(keepOutermost([{ path: "/a/b" }, { path: "/a" }, { path: "/ab" }])).toEqual([{ path: "/a" }, { path: "/ab" }]);
});

it.each(["", "..", "a/b", "a.b", "a\n"])("rejects the id %j", (id) => {
  expect(() => checkId(id)).toThrow("not a valid id");
});
