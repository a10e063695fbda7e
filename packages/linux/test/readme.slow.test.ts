import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { run } from "@keelson/host/command";
import { expect, it } from "vitest";
import { systemdContainerProblem } from "../src/index.ts";

const examples = [...readFileSync(join(import.meta.dirname, "../README.md"), "utf8").matchAll(/```ts\n(.*?)```/gs)].map(
  (m) => m[1] ?? "",
);

/** Runs an example's own text in a process of its own. */
async function runExample(index: number): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), "keelson-readme-"));
  // Beside this file, so that the package finds itself by name.
  const file = join(import.meta.dirname, `.readme-${index}-${process.pid}.ts`);
  try {
    const source = `const directory = ${JSON.stringify(directory)};\n${examples[index]}`;
    writeFileSync(file, source.replaceAll('"@keelson/linux"', '"../src/index.ts"'));
    return (await run([process.execPath, file])).stdout;
  } finally {
    rmSync(file, { force: true });
    rmSync(directory, { recursive: true, force: true });
  }
}

it("runs the README's unit", async () => {
  expect(await runExample(0)).toMatch(/^done\n.* echo\[\d+\]: hello from hello\.service\n$/);
});

const problem = systemdContainerProblem("/lib/systemd/systemd");
if (problem !== undefined) process.stdout.write(`skipped: the README's machine: ${problem}\n`);
it.skipIf(problem !== undefined)("boots the README's machine", async () => {
  expect(await runExample(1)).toBe("running\nm1\n");
});
