import { existsSync } from "node:fs";
import { mkdir, readdir, readFile, symlink, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { readReadmeExample, runProcess } from "@keelson/testkit";
import { expect } from "vitest";
import { ROOT } from "./tools.ts";

const STEP_MS = 300_000;
/** Variables that npm's scripts and vitest set. Those of the host stay: registry, proxy and certificates. */
const OF_THIS_TEST = /^(npm_(?!config_)|NODE_(ENV|OPTIONS|PATH)$|VITEST|INIT_CWD$|TEST$)/;

/**
 * Runs a command with the environment of a user outside this repository, and returns its output. Fails the test unless the exit code is 0.
 */
export async function succeed(argv: readonly string[], cwd: string): Promise<string> {
  const [program = "", ...args] = argv;
  const env = Object.entries(process.env).filter(([name]) => !OF_THIS_TEST.test(name));
  const result = await runProcess(program, args, { cwd, env: Object.fromEntries(env), timeoutMs: STEP_MS });
  expect(result.code, `${argv.join(" ")}\n${result.stdout}${result.stderr}`).toBe(0);
  return result.stdout;
}

/** Packs all libraries, and returns the paths of the packages by the names of the libraries. */
export async function packLibraries(): Promise<ReadonlyMap<string, string>> {
  await succeed([process.execPath, "scripts/pack.ts"], ROOT);
  const directory = join(ROOT, "dist/npm");
  const files = await readdir(directory);
  return new Map(
    files.map((file) => [/^keelson-(.+)-\d+\.\d+\.\d+\.tgz$/.exec(file)?.[1] ?? file, join(directory, file)]),
  );
}

/** Links a package of this workspace into a project, unless the project has it. */
export async function link(source: string, project: string, name: string): Promise<void> {
  const target = join(project, "node_modules", name);
  if (existsSync(target)) return;
  await mkdir(dirname(target), { recursive: true });
  await symlink(join(ROOT, source, "node_modules", name), target);
}

/** Unpacks one library into a project, and links its dependencies. Returns the names of its entry points. */
export async function unpack(library: string, file: string, project: string): Promise<readonly string[]> {
  const directory = join(project, "node_modules/@keelson", library);
  await mkdir(directory, { recursive: true });
  await succeed(["tar", "-xzf", file, "--strip-components=1"], directory);
  const { exports, dependencies } = JSON.parse(await readFile(join(directory, "package.json"), "utf8")) as {
    exports: Readonly<Record<string, unknown>>;
    dependencies: Readonly<Record<string, string>>;
  };
  for (const name of Object.keys(dependencies))
    await link(name === "@types/node" ? "." : "packages/proto", project, name);
  return Object.keys(exports).map((path) => `@keelson/${library}${path.slice(1)}`);
}

/** Stands in for vitest where the README's example runs as a program. */
const RUNNER = `
const test = (name: string, run: () => Promise<void>) => run().then(() => console.log("passed:", name));
const expect = (actual: unknown) => ({
  toBe(expected: unknown) {
    if (actual !== expected) throw new Error(\`\${String(actual)} is not \${String(expected)}\`);
  },
});
`;
const VITEST = /^import .* from "vitest";\n/m;

/** Returns the first example of a folder's README, as a program. */
export const readExample = async (folder: string): Promise<string> =>
  (await readReadmeExample(join(ROOT, folder))).replace(VITEST, RUNNER);

/**
 * Writes the first example of the README of `@keelson/etcd`, a test of five lines, into a project: for vitest, for jest, and as a program of
 * each module kind.
 */
export async function writeExample(project: string): Promise<void> {
  const example = await readReadmeExample(join(ROOT, "packages/etcd"));
  expect(example).toMatch(VITEST);
  await writeFile(join(project, "example.test.ts"), example);
  await writeFile(join(project, "program.ts"), await readExample("packages/etcd"));
  await writeFile(join(project, "jest.ts"), example.replace(VITEST, ""));
  const compile = ["esbuild", "--target=node22", "--log-level=warning"];
  await succeed([...compile, "program.ts", "--format=esm", "--outfile=program.mjs"], project);
  await succeed([...compile, "program.ts", "--format=cjs", "--outfile=program.cjs"], project);
  await succeed([...compile, "jest.ts", "--format=cjs", "--outfile=jest.test.cjs"], project);
}

/** Checks types strictly, those of the packages as well. */
export async function compile(
  tsc: readonly string[],
  directory: string,
  files: readonly string[],
  module = "nodenext",
): Promise<void> {
  const compilerOptions = {
    noEmit: true,
    strict: true,
    exactOptionalPropertyTypes: true,
    skipLibCheck: false,
    module,
    target: "es2024",
    lib: ["es2024"],
  };
  await writeFile(join(directory, "tsconfig.json"), JSON.stringify({ compilerOptions, files }));
  await succeed([...tsc, "-p", "."], directory);
}
