import { join } from "node:path";
import { runProcess, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";

const MODULE = join(import.meta.dirname, "../src/index.ts");
const PRINT = `
import { processArguments, processEnvironment, textBytes } from ${JSON.stringify(MODULE)};
const hex = (text) => Buffer.from(textBytes(text)).toString("hex");
console.log(processArguments().map(hex).join(" "), hex(processEnvironment().WORD ?? ""));
`;

/** Runs a program through a shell, the only way to pass other bytes than UTF-8. */
async function run(command: string, script = PRINT): Promise<string> {
  await using dir = await tempDir("process-text");
  const { writeFile } = await import("node:fs/promises");
  await writeFile(dir.join("print.mjs"), script);
  const line = command.replace("NODE", process.execPath).replace("SCRIPT", dir.join("print.mjs"));
  const { stdout, stderr } = await runProcess("bash", ["-c", line]);
  return (stdout + (/FlagError: .*/.exec(stderr)?.[0] ?? "")).trim();
}

it.each([
  ["Latin-1", `NODE SCRIPT a $'caf\\xe9' b`, "61 636166e9 62"],
  ["Node's own arguments", `NODE --no-warnings --stack-size=900 SCRIPT $'\\xe9'`, "e9"],
  ["a real U+FFFD", `NODE SCRIPT $'\\xef\\xbf\\xbd' $'\\xff\\xfe'`, "efbfbd fffe"],
  ["empty arguments", `NODE SCRIPT a '' $'\\xe9' ''`, "61  e9"],
  ["another program name", `exec -a $'\\xe9tcd' NODE SCRIPT $'\\xe9'`, "e9"],
  ["a broken sequence", `NODE SCRIPT $'\\xe2\\x82x\\xf0\\x9f\\x98'`, "e28278f09f98"],
  ["the environment", `WORD=$'a=\\xe9' NODE SCRIPT`, "613de9"],
])("keeps the bytes of %s", async (_name, command, want) => expect(await run(command)).toBe(want));

it("keeps the bytes of a long argument list", async () => {
  const command = "NODE SCRIPT $(for i in $(seq 20000); do printf 'abcdefgh '; done) $'\\xe9' | tail -c 20";
  expect(await run(command)).toMatch(/6768 e9$/);
});

it("refuses an argument whose bytes are lost", async () => {
  const refusal = "FlagError: argument 2 is not UTF-8 and cannot be read unchanged here: pass it on standard input";
  expect(await run(`NODE SCRIPT a $'\\xe9'`, PRINT.replace("nts()", 'nts(undefined, "/nowhere")'))).toBe(refusal);
  // A new title overwrites the arguments in memory.
  const titled = PRINT.replace("const hex", 'process.title = "x".repeat(20);\nconst hex');
  expect(await run(`NODE SCRIPT a $'\\xe9'`, titled)).toBe(refusal);
});
