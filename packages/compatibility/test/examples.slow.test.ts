import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Etcd } from "@keelson/etcd";
import { runProcess, startProcess } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";

const PACKAGE = join(import.meta.dirname, "..");
const BLOCKS = /^## (.+)\n\n```ts\n([\s\S]*?)```\n(?:\n```text\n([\s\S]*?)```)?/gm;

interface Example {
  readonly title: string;
  readonly code: string;
  readonly file: string;
  readonly output: RegExp;
}

/** Writes the examples of a commit as programs of this package, so that their imports resolve. */
async function writeExamples(commit: string): Promise<readonly Example[]> {
  const directory = join(PACKAGE, "out", commit);
  await mkdir(directory, { recursive: true });
  const text = await readFile(join(PACKAGE, "test/testdata", `${commit}.md`), "utf8");
  return await Promise.all(
    [...text.matchAll(BLOCKS)].map(async ([, title = "", code = "", output = ""]) => {
      const file = join(directory, `${title.replace(" ", "-")}.ts`);
      await writeFile(file, code);
      // "…" stands for text that differs between runs.
      const pattern = output
        .split("…")
        .map((part) => RegExp.escape(part))
        .join("[^]+?");
      return { title, code, file, output: new RegExp(`^${pattern}$`) };
    }),
  );
}

describe.each([
  ["6d6799f", 23],
  ["7635437b", 13],
  ["84b5c568", 12],
])("README examples of %s", async (commit, count) => {
  const examples = await writeExamples(commit);
  const isTest = ({ code }: Example) => code.includes('from "vitest"');
  const isService = ({ code }: Example) => code.includes("for (;;)");
  const env: NodeJS.ProcessEnv = { ...process.env };
  let etcd: Etcd;
  beforeAll(async () => {
    etcd = await Etcd.start({ inMemory: true });
    env["ENDPOINT"] = etcd.clientUrls[0];
  });
  afterAll(async () => await etcd[Symbol.asyncDispose]());

  it("are complete", () => expect(examples).toHaveLength(count));

  it.for(examples.filter((one) => !isTest(one) && !isService(one)))("$title prints the same", async (example) => {
    const result = await runProcess(process.execPath, [example.file], { cwd: PACKAGE, env });
    expect(result).toMatchObject({ code: 0, stderr: "", stdout: expect.stringMatching(example.output) });
  });

  // These are tests themselves, which the imports add to the ones here.
  for (const { file } of examples.filter(isTest)) await import(file);

  const services = examples.filter(isService);
  if (services.length === 0) return;
  it("a service that announces itself is found by the program that follows services", async () => {
    const [announce, follow] = services.map(({ file }) => [file]);
    await using _service = startProcess(process.execPath, announce, { env });
    await using follower = startProcess(process.execPath, follow, { env });
    await follower.waitForLine(/^\{ 'services\/web\/\d+': 'http:\/\/10\.0\.0\.5:8080' \}$/);
  });
});

it("all examples still compile", async () => {
  // The releases compiled their examples with this option.
  const compilerOptions = { exactOptionalPropertyTypes: true };
  const project = { extends: "../../../tsconfig.base.json", compilerOptions, include: ["**/*.ts"] };
  await writeFile(join(PACKAGE, "out/tsconfig.json"), JSON.stringify(project));
  const { stdout, stderr, signal } = await runProcess("tsc", ["-p", "out"], { cwd: PACKAGE });
  // Users compile against declarations, so their options do not apply to the source of the packages.
  const errors = stdout.split(/^(?=\S)/m).filter((error) => error !== "" && !error.startsWith("../"));
  expect({ errors, stderr, signal }).toEqual({ errors: [], stderr: "", signal: null });
});
