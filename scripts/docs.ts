// npm run docs: writes the API pages of the libraries that `npm run pack` makes to dist/docs.
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { ROOT, run } from "./lib.ts";
import { LIBRARIES } from "./libraries.ts";
import { type Library, readLibrary } from "./pack/library.ts";

const DESTINATION = join(ROOT, "dist/docs");
/** In a package of its own, because it needs the JavaScript API of the compiler, which TypeScript 7 does not have. */
const TYPEDOC = join(ROOT, "tools/docs/node_modules/.bin/typedoc");

/** Tags of our comments, and of the ones in generated code. Others are warnings. */
const BLOCK_TAGS = ["@deprecated", "@generated", "@param", "@returns", "@throws"];

const OPTIONS = {
  name: "Keelson",
  entryPointStrategy: "packages",
  out: DESTINATION,
  // Such as a name that a page mentions and that its package does not export.
  treatWarningsAsErrors: true,
  logLevel: "Warn",
  blockTags: BLOCK_TAGS,
};

/** Writes the folder that TypeDoc takes for the package: its entry points are those that are packed. */
async function describe({ folder, manifest, entries }: Library, directory: string): Promise<void> {
  const source = join(ROOT, "packages", folder);
  // Those of other libraries have pages of their own.
  const own = entries.filter((entry) => entry.source.startsWith(`${source}/`));
  const files: Readonly<Record<string, unknown>> = {
    "package.json": {
      name: manifest.name,
      version: manifest.version,
      // The keys are the titles of the pages: what a program imports.
      exports: Object.fromEntries(
        own.map((entry) => [join(manifest.name, entry.path), relative(directory, entry.source)]),
      ),
    },
    "tsconfig.json": {
      extends: join(ROOT, "tsconfig.base.json"),
      compilerOptions: { typeRoots: [join(ROOT, "node_modules/@types")] },
      files: own.map((entry) => entry.source),
    },
    "typedoc.json": {
      readme: join(source, "README.md"),
      disableSources: true,
      excludeInternal: true,
      excludeTags: ["@generated"],
      blockTags: BLOCK_TAGS,
    },
  };
  await mkdir(directory);
  for (const [name, content] of Object.entries(files)) await writeFile(join(directory, name), JSON.stringify(content));
}

/** Returns the first page: the libraries with what they are for. */
function indexOf(libraries: readonly Library[]): string {
  const lines = libraries.map(({ manifest: { name, description } }) => `| {@link ${name}! ${name}} | ${description} |`);
  return ["`npm run pack` makes an npm package of each library.", "", "| | |", "|---|---|", ...lines, ""].join("\n");
}

const directory = await mkdtemp(join(tmpdir(), "keelson-docs-"));
try {
  const libraries = await Promise.all(LIBRARIES.map(readLibrary));
  for (const library of libraries) await describe(library, join(directory, library.folder));
  const readme = join(directory, "README.md");
  await writeFile(readme, indexOf(libraries));
  const options = join(directory, "typedoc.json");
  await writeFile(options, JSON.stringify({ ...OPTIONS, readme, entryPoints: LIBRARIES }));
  const { exitCode } = await run([TYPEDOC, "--options", options], { cwd: directory });
  process.exitCode = exitCode;
  if (exitCode === 0) process.stdout.write(`The API pages begin at ${relative(ROOT, DESTINATION)}/index.html\n`);
} finally {
  await rm(directory, { recursive: true, force: true });
}
