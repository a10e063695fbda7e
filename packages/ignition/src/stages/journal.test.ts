import { readFile, writeFile } from "node:fs/promises";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { Journal } from "./journal.ts";

const configWith = (size: number, path: string) =>
  JSON.stringify({ storage: { disks: [{ device: "/dev/a", size }], files: [{ path }] } });

it("repeats the steps of disks only if the configuration of disks has changed", async () => {
  await using dir = await tempDir("journal");
  const calls: unknown[] = [];
  const run = async (config: string, found: string) => {
    const journal = new Journal(dir.join("journal"), config);
    await journal.step(
      "disk a",
      () => found,
      async (isRepeated, before) => void calls.push([isRepeated, before]),
    );
  };
  await run(configWith(1, "/a"), "empty");
  await run(configWith(1, "/b"), "a table");
  expect(calls).toEqual([[false, "empty"]]);
  await run(configWith(2, "/b"), "a table");
  expect(calls).toEqual([
    [false, "empty"],
    [true, "a table"],
  ]);
});

it("knows what an interrupted step found, also after a correction", async () => {
  await using dir = await tempDir("journal-step");
  const found: unknown[] = [];
  const run = async (content: string, end: () => void) => {
    const journal = new Journal(dir.join("journal"), "{}");
    const act = async (_: boolean, before: string | undefined) => {
      found.push(before);
      end();
    };
    await journal.step("a", (earlier) => earlier ?? content, act, { content, isThere: () => true });
  };
  const cut = () => {
    throw new Error("power cut");
  };
  await expect(run("1", cut)).rejects.toThrow("power cut");
  await expect(run("1", cut)).rejects.toThrow("power cut");
  await run("2", () => undefined);
  await run("2", cut);
  expect(found).toEqual(["1", "1", "1"]);
});

it("takes another configuration for a new one once all steps are done", async () => {
  await using dir = await tempDir("journal-complete");
  const path = dir.join("journal");
  const journal = new Journal(path, "{}");
  await journal.step(
    "a",
    () => undefined,
    async () => undefined,
  );
  await journal.complete();
  expect(new Journal(path, "{}").found).toEqual([["a", undefined]]);
  expect(new Journal(path, configWith(1, "/a")).found).toEqual([]);
});

it("appends each change, and continues after a power cut has torn a line", async () => {
  await using dir = await tempDir("journal-torn");
  const path = dir.join("journal");
  const run = async () => {
    const [journal, acted] = [new Journal(path, "{}"), [] as string[]];
    for (const name of ["a", "b"])
      await journal.step(
        name,
        () => undefined,
        async () => void acted.push(name),
      );
    return acted.join("");
  };
  await run();
  const lines = (await readFile(path, "utf8")).split(/(?<=\n)/);
  expect(lines.map((line) => Object.keys(JSON.parse(line).steps).join())).toEqual(["a", "a", "b", "b"]);
  for (const [kept, left] of [
    [1, "ab"],
    [2, "b"],
    [3, "b"],
  ] as const) {
    for (const torn of ["", lines[kept]?.slice(0, 40), `\0\0${lines[kept]?.slice(2)}`]) {
      await writeFile(path, lines.slice(0, kept).join("") + torn);
      expect([await run(), await run()]).toEqual([left, ""]);
    }
  }
});
