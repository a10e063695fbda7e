import { readFileSync, writeFileSync } from "node:fs";
import { type ArgumentRules, applyRules } from "@keelson/boot/core";
import { type TempDir, tempDir } from "@keelson/testkit";
import { afterEach, beforeEach, expect, it } from "vitest";
import { startWithArguments } from "./first-start.ts";

const NONE: ArgumentRules = { shouldExist: [], shouldNotExist: [] };
const RULES: ArgumentRules = { shouldExist: ["nosmt"], shouldNotExist: ["quiet"] };
const IMAGE = "panic=-1 quiet";

class Stop extends Error {}

let dir: TempDir;
let mark: string;
/** Kernel arguments of the boot entry. */
let entry: string;
let logged: string[];

beforeEach(async () => {
  dir = await tempDir("first-start");
  mark = dir.join("new");
  writeFileSync(mark, "");
  entry = IMAGE;
  logged = [];
});
afterEach(async () => await dir[Symbol.asyncDispose]());

interface Start {
  /** Arguments that a hypervisor starts the kernel with, instead of those of the entry. */
  readonly append?: string;
  /** Where the power fails. */
  readonly cut?: "before the entry is written" | "after the entry is written";
}

/** Starts the machine, and returns whether it goes on with its configuration. */
async function start(rules: ArgumentRules, { append, cut }: Start = {}): Promise<boolean> {
  const machine = {
    commandLine: append ?? entry,
    open: async () => ({
      write: async (next: ArgumentRules) => {
        if (cut === "before the entry is written") throw new Stop();
        const [before, after] = [entry, applyRules(IMAGE, next).join(" ")];
        entry = after;
        if (cut === "after the entry is written") throw new Stop();
        return before === after ? undefined : { added: [after], removed: [before] };
      },
      [Symbol.asyncDispose]: async () => {},
    }),
    restart: () => Promise.reject(new Stop()),
  };
  try {
    await startWithArguments(rules, mark, (message) => logged.push(message), machine);
    return true;
  } catch (error) {
    if (error instanceof Stop) return false;
    throw error;
  }
}

it("restarts once, then goes on with the new arguments", async () => {
  expect(await start(RULES)).toBe(false);
  expect(entry).toBe("panic=-1 nosmt");
  expect(await start(RULES)).toBe(true);
  expect(logged).toEqual(["restarting once for the kernel arguments: with panic=-1 nosmt, without panic=-1 quiet"]);
});

it("goes on with a warning if the kernel does not get the arguments of the entry", async () => {
  const append = IMAGE;
  expect(await start(RULES, { append })).toBe(false);
  for (let i = 0; i < 2; i++) expect(await start(RULES, { append })).toBe(true);
  expect(logged.at(-1)).toMatch(/^warning: kernel arguments: nosmt is missing, quiet is there; /);
});

it.each(["before the entry is written", "after the entry is written"] as const)(
  "continues after a power cut %s",
  async (cut) => {
    expect(await start(RULES, { cut })).toBe(false);
    let starts = 1;
    while (!(await start(RULES))) starts++;
    expect(starts).toBeLessThanOrEqual(2);
    expect(entry).toBe("panic=-1 nosmt");
  },
);

it("takes back what a corrected configuration no longer has", async () => {
  await start(RULES);
  expect(await start(NONE)).toBe(false);
  expect(await start(NONE)).toBe(true);
  expect(entry).toBe(IMAGE);
});

it("does not open the boot entries without kernel arguments", async () => {
  expect(await start(NONE, { cut: "before the entry is written" })).toBe(true);
  expect(readFileSync(mark, "utf8")).toBe("");
});
