import { setImmediate } from "node:timers/promises";
import { expect, it } from "vitest";
import { runInPairs } from "./pairs.ts";

/** Starts parts that end when the test says so. A capital letter names a part that runs alone. */
function start(names: string, mayStart = (_name: string) => true) {
  const running = new Map<string, () => void>();
  const parts = names.split("").map((name) => ({ name, isAlone: name < "a" }));
  const skipped = runInPairs(parts, {
    mayStart: ({ name }) => mayStart(name),
    run: ({ name }) => new Promise((resolve) => running.set(name, resolve)),
  });
  /** Ends a part, and returns those that run afterwards. */
  const end = async (name = "") => {
    running.get(name)?.();
    running.delete(name);
    await setImmediate();
    return [...running.keys()].join("");
  };
  return { end, skipped };
}

it("starts the next part as soon as either of two has ended", async () => {
  const { end, skipped } = start("abcd");
  expect([await end(), await end("b"), await end("c"), await end("a"), await end("d")]).toEqual([
    "ab",
    "ac",
    "ad",
    "d",
    "",
  ]);
  expect(await skipped).toEqual([]);
});

it("runs nothing next to a part that needs both cores", async () => {
  const { end } = start("aBcd");
  expect([await end(), await end("a"), await end("B")]).toEqual(["a", "B", "cd"]);
});

it("does not wait for a part that may not start", async () => {
  const { end } = start("aBc", (name) => name !== "B");
  expect(await end()).toBe("ac");
});

it("leaves out a part whose time has run out while it waited", async () => {
  let isLate = false;
  const { end, skipped } = start("aB", () => !isLate);
  isLate = true;
  expect(await end("a")).toBe("");
  expect(await skipped).toEqual([{ name: "B", isAlone: true }]);
});
