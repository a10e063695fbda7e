// npm run pack [-- LIBRARY...]: makes an npm package of each library in dist/npm. Each contains what it needs of the others, so that it can be
// installed alone.
import { cp, mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import type { Metafile } from "esbuild";
import { ROOT, run } from "./lib.ts";
import { LIBRARIES } from "./libraries.ts";
import { bundleLibrary, DEPENDENCIES, OLDEST_NODE } from "./pack/bundle-library.ts";
import { compileDeclarations, Declarations } from "./pack/declarations.ts";
import { type Library, readLibrary, readManifest } from "./pack/library.ts";
import { licensesOf } from "./pack/licenses.ts";
import { packageFile, readmeOf } from "./pack/readme.ts";

const DESTINATION = join(ROOT, "dist/npm");

/** Writes the folder of a packed library. */
async function stage(library: Library, declarations: string, directory: string): Promise<void> {
  const types = new Declarations(declarations, directory);
  const exports: Record<string, unknown> = {};
  const commonJsTypes: Record<string, readonly string[]> = {};
  const metafile = await bundleLibrary(library.entries, join(directory, "dist"));
  for (const entry of library.entries) {
    const typesPath = `./${await types.add(entry)}`;
    const file = `./dist/${entry.name}`;
    commonJsTypes[entry.name] = [`${typesPath}.d.cts`];
    exports[entry.path] = {
      types: { require: `${typesPath}.d.cts`, default: `${typesPath}.d.mts` },
      // Node's `import` and `require` load the same module, so that its state and classes exist once.
      "module-sync": `${file}.mjs`,
      import: `${file}.mjs`,
      default: `${file}.cjs`,
    };
  }
  const { name, version, description, license } = library.manifest;
  const manifest = {
    name,
    version,
    description,
    license,
    engines: { node: `>=${OLDEST_NODE}` },
    main: "./dist/index.cjs",
    // For `"module": "commonjs"` of TypeScript 5, which does not read `exports`.
    types: commonJsTypes["index"]?.[0],
    typesVersions: { "*": commonJsTypes },
    exports,
    dependencies: await dependenciesOf(metafile, types),
  };
  await writeFile(join(directory, "package.json"), `${JSON.stringify(manifest, null, 2)}\n`);
  await writeFile(join(directory, "README.md"), await readmeOf(library));
  await cp(join(ROOT, "LICENSE"), join(directory, "LICENSE"));
  const licenses = await licensesOf(metafile);
  if (licenses !== "") await writeFile(join(directory, "THIRD-PARTY-LICENSES"), licenses);
}

/** Returns the packages that a library imports at run time or in its types, with their versions. */
async function dependenciesOf({ outputs }: Metafile, types: Declarations): Promise<Record<string, string>> {
  const imported = Object.values(outputs).flatMap(({ imports }) => imports.map(({ path }) => path));
  const dependencies: Record<string, string> = {};
  for (const [name, owner] of DEPENDENCIES) {
    if (!types.dependencies.has(name) && !imported.some((path) => `${path}/`.startsWith(`${name}/`))) continue;
    const { version } = await readManifest(join(ROOT, "packages", owner, "node_modules", name));
    dependencies[name] = `^${version}`;
  }
  // The version that the project has: two declare the same globals.
  if (types.dependencies.has("@types/node")) dependencies["@types/node"] = "*";
  return dependencies;
}

async function pack(names: readonly string[], directory: string): Promise<boolean> {
  const libraries = await Promise.all(names.map(readLibrary));
  const declarations = join(directory, "declarations");
  if (!(await compileDeclarations(names, join(directory, "tsconfig.json"), declarations))) return false;
  const staged: string[] = [];
  for (const library of libraries) {
    const stageDirectory = join(directory, library.folder);
    await stage(library, declarations, stageDirectory);
    staged.push(stageDirectory);
  }
  if (names.length === LIBRARIES.length) await rm(DESTINATION, { recursive: true, force: true });
  await mkdir(DESTINATION, { recursive: true });
  const command = ["npm", "pack", "--silent", "--pack-destination", DESTINATION, ...staged];
  if ((await run(command, { stdout: 2 })).exitCode !== 0) return false;
  const [first = ""] = names;
  process.stdout.write(`
Packed into ${relative(ROOT, DESTINATION)}: ${names.join(", ")}. Each can be installed alone, with npm, pnpm or yarn:

  npm install "${join(DESTINATION, packageFile(first, libraries[0]?.manifest.version))}"
`);
  return true;
}

const names = process.argv.slice(2).map((name) => name.replace(/^@keelson\//, ""));
const unknown = names.filter((name) => !LIBRARIES.includes(name));
if (unknown.length > 0) {
  process.stderr.write(`not a library: ${unknown.join(", ")}; the libraries are ${LIBRARIES.join(", ")}\n`);
  process.exitCode = 2;
} else {
  const directory = await mkdtemp(join(tmpdir(), "keelson-pack-"));
  try {
    process.exitCode = (await pack(names.length > 0 ? names : LIBRARIES, directory)) ? 0 : 1;
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
