import { copyFile, mkdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { build, type Metafile } from "esbuild";
import { builtins, importedPackages, latePackages, textFiles, threads, withoutProtoLoader } from "./bundle-plugins.ts";
import { archiveChunks } from "./chunk-archive.ts";
import { mendedUsing } from "./mend-using.ts";

/**
 * Bundles the programs of one app for the image: `node scripts/bundle.ts apps/etcd` writes `dist/<name>.mjs` (and
 * `.mjs.map`, which is not in the image) for each entry of its package.json's `bin`. Native add-ons are copied to
 * `dist/prebuilds/<platform>-<arch>/`, where their loader looks for them. With `"bundleSplit": true` in package.json, modules that are
 * imported dynamically become files in `dist/chunks`, so that a program loads only what it uses. With `"bundleSplit": "archive"`, they are
 * in one file, `dist/chunks/<name>.chunks`, which a daemon keeps open across upgrades. A second argument names another output folder, which gets no maps.
 */
const appDir = resolve(process.argv[2] ?? ".");
const { bin, bundleSplit = false } = JSON.parse(await readFile(join(appDir, "package.json"), "utf8")) as {
  bin?: Record<string, string>;
  bundleSplit?: boolean | "archive";
};
if (bin === undefined) fail(`${appDir}/package.json has no "bin": name the programs to bundle there`);

/** Oldest version of Node that runs a program, and newer ones with what it uses. */
const OLDEST_NODE = 22;
const NEWER_NODES: readonly (readonly [version: number, used: RegExp])[] = [
  [24, /new (?:Async)?DisposableStack|Promise\.try\(|RegExp\.escape\(/],
  [26, /\.getOrInsert/],
];

// First the check of Node's version, whose number is inserted after bundling. Then CommonJS inside an ES module: dynamic require() of
// built-ins, and __dirname for node-gyp-build's search.
const bannerOf = (program: string) =>
  [
    "if (parseInt(process.versions.node) < __NODE_VERSION) {",
    `  console.error(\`${program}: this is Node \${process.versions.node}: install Node __NODE_VERSION or newer\`);`,
    "  process.exit(1);",
    "}",
    'import { createRequire as __createRequire } from "node:module";',
    "const require = __createRequire(import.meta.url);",
    "const __filename = import.meta.filename;",
    "const __dirname = import.meta.dirname;",
  ].join("\n");

const OPTIONS = {
  bundle: true,
  platform: "node",
  format: "esm",
  target: "node26",
  // An older Node must be able to parse the bundle to report that it is too old.
  supported: { using: false },
  // Class names are part of error output and of protocol descriptors, so identifiers stay.
  minifyWhitespace: true,
  minifySyntax: true,
} as const;

const isArchived = bundleSplit === "archive";
const outdir = resolve(process.argv[3] ?? join(appDir, "dist"));
await rm(outdir, { recursive: true, force: true });
for (const [name, entry] of Object.entries(bin)) {
  const result = await build({
    ...OPTIONS,
    absWorkingDir: appDir,
    entryPoints: { [isArchived ? `${name}-main` : name]: entry },
    outdir,
    outExtension: { ".js": ".mjs" },
    splitting: bundleSplit !== false,
    // Programs share the folder, and a file can be in one Debian package only. Archived chunks appear to be next to the program and its add-ons.
    chunkNames: `${isArchived ? "" : "chunks/"}${name}-[name]-[hash]`,
    // The names of chunks would depend on the paths in the maps, and so on the output folder.
    sourcemap: process.argv[3] === undefined && "external",
    legalComments: "eof",
    banner: { js: bannerOf(name) },
    // dbus-next's optional X11 address lookup.
    external: ["x11"],
    plugins: [builtins, importedPackages, latePackages, withoutProtoLoader, textFiles, threads(OPTIONS), mendedUsing],
    metafile: true,
    logLevel: "warning",
  });
  const files = Object.keys(result.metafile.outputs)
    .filter((file) => file.endsWith(".mjs"))
    .map((file) => resolve(appDir, file));
  const versions = await Array.fromAsync(files, insertNodeVersion);
  await copyPrebuilds(result.metafile);
  const path = join(outdir, `${name}.mjs`);
  if (isArchived) {
    await archiveChunks(join(outdir, `chunks/${name}.chunks`), `${name}-main.mjs`, files);
    await writeLoader(name, path, Math.max(...versions));
  }
  await writeFile(`${path}.packages.json`, JSON.stringify(await packagesIn(result.metafile)));
  console.log(`${path}: ${Math.round((await stat(path)).size / 1024)} KiB`);
}

/** Returns the npm packages in a bundle, for SBOMs. */
async function packagesIn({ inputs }: Metafile): Promise<unknown[]> {
  const folders = Object.keys(inputs).flatMap(
    (file) => /^[^:]*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file)?.[0] ?? [],
  );
  return await Array.fromAsync(new Set(folders.toSorted()), async (folder) => {
    const { name, version } = JSON.parse(await readFile(resolve(appDir, folder, "package.json"), "utf8")) as Record<
      string,
      string
    >;
    return { name, version };
  });
}

/** Writes the module that starts a program from its archive. */
async function writeLoader(name: string, outfile: string, nodeVersion: number): Promise<void> {
  await build({
    ...OPTIONS,
    entryPoints: [join(import.meta.dirname, "chunk-loader.ts")],
    outfile,
    define: { PROGRAM: JSON.stringify(name) },
    banner: { js: `#!/usr/bin/env node\n${bannerOf(name).replaceAll("__NODE_VERSION", String(nodeVersion))}` },
  });
}

/** Inserts the version of Node that a file needs into its banner, and returns that version. */
async function insertNodeVersion(path: string): Promise<number> {
  const code = await readFile(path, "utf8");
  const needed = NEWER_NODES.filter(([, used]) => used.test(code)).map(([version]) => version);
  const version = Math.max(OLDEST_NODE, ...needed);
  await writeFile(path, code.replaceAll("__NODE_VERSION", String(version)));
  return version;
}

/** Copies classic-level's binary for this platform (glibc) when the bundle holds its loader. */
async function copyPrebuilds(metafile: Metafile): Promise<void> {
  const input = Object.keys(metafile.inputs).find((path) => path.includes("/node_modules/classic-level/"));
  if (input === undefined) return;
  const path = resolve(appDir, input);
  const root = path.slice(0, path.lastIndexOf("/node_modules/classic-level/") + "/node_modules/classic-level".length);
  const platform = `${process.platform}-${process.arch}`;
  const source = join(root, "prebuilds", platform, "classic-level.node");
  const target = join(outdir, "prebuilds", platform, "classic-level.node");
  await mkdir(dirname(target), { recursive: true });
  await copyFile(source, target).catch((cause: unknown) => {
    fail(`classic-level has no prebuilt binary for ${platform}: ${source} (${String(cause)})`);
  });
}

function fail(message: string): never {
  console.error(`bundle: ${message}`);
  process.exit(1);
}
