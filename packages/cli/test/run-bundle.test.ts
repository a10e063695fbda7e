import { cp, mkdir, readdir, readFile, rm, stat, symlink, utimes, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { runProcess, type TempDir, tempDir } from "@keelson/testkit";
import { afterEach, beforeEach, expect, it } from "vitest";

const ROOT = join(import.meta.dirname, "../../..");
const MAIN = `import { runBundle } from "../../../packages/cli/src/clone/run-bundle.ts";
if (!(await runBundle(import.meta.url))) await import("./hello.ts");
`;
/** Prints its text, whether it runs from a bundle, and its position in the sources. */
const HELLO = `import { getCallSites } from "node:util";
import { text } from "./text.ts";

interface Unused {}
const [first] = getCallSites(1);
const trace = /hello\\.ts:\\d+/.exec(new Error("test").stack ?? "")?.[0];
const isBundle = getCallSites.name === "mapped";
console.log(text, isBundle ? "bundle" : "modules", \`hello.ts:\${first?.lineNumber}\`, trace, import.meta.filename.endsWith("hello.ts"));
`;

/** A clone with one program, and the parts of this one that start it. */
let dir: TempDir;
let clone: string;
beforeEach(async () => {
  dir = await tempDir("clone");
  clone = dir.join("clone");
  await mkdir(dir.join("home"));
  for (const folder of ["apps/hello/src", "packages/cli/src", "node_modules"])
    await mkdir(join(clone, folder), { recursive: true });
  for (const name of ["esbuild", "@jridgewell"])
    await symlink(join(ROOT, "node_modules", name), join(clone, "node_modules", name));
  await cp(join(ROOT, "packages/cli/src/clone"), join(clone, "packages/cli/src/clone"), { recursive: true });
  for (const name of ["clone-bundle", "bundle-plugins", "mend-using", "source-lines", "lib"])
    await cp(join(ROOT, `scripts/${name}.ts`), join(clone, `scripts/${name}.ts`));
  await writeFile(join(clone, "package.json"), '{ "type": "module" }');
  await write("main.ts", MAIN);
  await write("hello.ts", HELLO);
  await write("text.ts", 'export const text: string = "one";\n');
});
afterEach(() => dir[Symbol.asyncDispose]());

const write = (name: string, text: string) => writeFile(join(clone, "apps/hello/src", name), text);

async function run(flags: readonly string[] = [], home = dir.join("home")): Promise<string> {
  const env = { PATH: process.env["PATH"], HOME: home };
  const argv = [...flags, join(clone, "apps/hello/src/main.ts")];
  const { code, stdout, stderr } = await runProcess(process.execPath, argv, { env, cwd: clone, timeoutMs: 120_000 });
  return code === 0 ? stdout.trim() : stderr;
}

it("runs a program from a bundle, with the positions of its sources", async () => {
  expect(await run()).toBe("one bundle hello.ts:5 hello.ts:6 true");
  const bundle = join(clone, "out/start/hello-main.mjs");
  const made = await stat(bundle);
  expect(await run()).toBe("one bundle hello.ts:5 hello.ts:6 true");
  expect((await stat(bundle)).ctimeMs).toBe(made.ctimeMs);
});

it("runs an edited source, even if its size and its time are the old ones", async () => {
  await run();
  const path = join(clone, "apps/hello/src/text.ts");
  const { atime, mtime } = await stat(path);
  await writeFile(path, (await readFile(path, "utf8")).replace("one", "two"));
  await utimes(path, atime, mtime);
  expect(await run()).toMatch(/^two bundle/);
});

it("runs a copy of the clone from the sources of the copy", async () => {
  await run();
  const copy = dir.join("copy");
  await cp(clone, copy, { recursive: true, preserveTimestamps: true, verbatimSymlinks: true });
  clone = copy;
  await write("text.ts", 'export const text: string = "two";\n');
  expect(await run()).toMatch(/^two bundle/);
});

it("keeps the bundle in the user's cache if the clone cannot be written to", async () => {
  await writeFile(join(clone, "out"), "not a directory");
  expect(await run()).toMatch(/^one bundle/);
  expect(await readdir(dir.join("home/.cache/keelson"))).toHaveLength(1);
  expect(await run()).toMatch(/^one bundle/);
});

it.each(["/missing", ""])("creates no home %j for its user", async (home) => {
  await writeFile(join(clone, "out"), "not a directory");
  const before = await readdir(clone);
  expect(await run([], home === "" ? "" : dir.join(home))).toMatch(/^one modules/);
  expect(await readdir(dir.path)).not.toContain("missing");
  expect(await readdir(clone)).toEqual(before);
});

it("runs the modules themselves if no bundle can be written, if a source has an error, and with --import", async () => {
  await writeFile(join(clone, "out"), "not a directory");
  await writeFile(dir.join("home/.cache"), "not a directory");
  expect(await run()).toMatch(/^one modules/);
  await rm(join(clone, "out"));
  expect(await run(["--import=data:text/javascript,"])).toMatch(/^one modules/);
  await write("text.ts", "export const text: string = ;\n");
  expect(await run()).toMatch(/text\.ts:1/);
});
