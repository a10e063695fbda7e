// UPDATE=1 rewrites the expected outputs.
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { runScript } from "../../src/testing/judge/judge.ts";
import { parseScript } from "../../src/testing/judge/script.ts";

const FOLDER = join(import.meta.dirname, "testdata");

it.each(readdirSync(FOLDER).filter((name) => name.endsWith(".txt")))("%s", { timeout: 120_000 }, async (name) => {
  const path = join(FOLDER, name);
  const text = readFileSync(path, "utf8");
  const { transcript, failure } = await runScript(parseScript(text));
  // The comment at the top of the file says what the transcript shows.
  const comments = text.split("\n").filter((line) => line.startsWith("#"));
  const actual = `${comments.join("\n")}\n\n${transcript}`;
  if (process.env["UPDATE"] === "1") writeFileSync(path, actual);
  expect(failure?.error.message).toBeUndefined();
  expect(actual).toBe(readFileSync(path, "utf8"));
});
