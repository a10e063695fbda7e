import { describe, expect, it } from "vitest";
import { checkExtensions, findExtensions } from "./extension.ts";

describe("extensions of a version", () => {
  it("must exist", async () => {
    await expect(findExtensions(["/nowhere/k.raw"])).rejects.toThrow("--extension /nowhere/k.raw: no such file");
  });

  it("are dropped only on purpose", () => {
    expect(() => checkExtensions("2", ["a"], ["a", "k"], [])).toThrow("2 lacks the extension k");
    expect(() => checkExtensions("2", ["a", "new"], ["a", "k"], ["k"])).not.toThrow();
  });
});
