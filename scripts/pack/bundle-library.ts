import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { type BuildOptions, build, type Metafile, type Plugin } from "esbuild";
import { builtins, threads, withoutProtoLoader } from "../bundle-plugins.ts";
import { ROOT } from "../lib.ts";
import { mendedUsing } from "../mend-using.ts";
import type { Entry } from "./library.ts";
import { bundleNativeModule, NATIVE_MODULE, nativeModule } from "./native-module.ts";

/**
 * Packages that stay dependencies, because our types mention their types, and the package of the workspace that has them. All others are in the
 * bundle, so that it can be bundled again: esbuild cannot put CommonJS modules that require Node's modules into an ES module.
 */
export const DEPENDENCIES: ReadonlyMap<string, string> = new Map([["@bufbuild/protobuf", "proto"]]);

/** The first version of Node whose `require` accepts ES modules. */
export const OLDEST_NODE = "22.12";
/** Without it an older Node fails later, at the first function that it lacks. */
const NODE_CHECK = `if (process.versions.node.localeCompare("${OLDEST_NODE}", "en", { numeric: true }) < 0)
  throw new Error("this is Node " + process.versions.node + ": install Node ${OLDEST_NODE} or newer");`;

const OPTIONS: BuildOptions = {
  absWorkingDir: ROOT,
  bundle: true,
  platform: "node",
  target: "node22",
  banner: { js: NODE_CHECK },
  logLevel: "warning",
  // CommonJS has no import.meta: a URL made from it would be undefined there.
  logOverride: { "empty-import-meta": "error" },
};

const REAL_TIMERS: BuildOptions = {
  inject: [join(import.meta.dirname, "real-timers.ts")],
  define: { "process.nextTick": "nextTick", "performance.now": "monotonicNow" },
};

/** Matches the declaration of an exported class of errors. */
const ERROR_CLASS = /^export (?:abstract )?class (\w+).* extends \w*Error\b/gm;

/** Calls `shareClass` for all exported classes of errors. */
const sharedErrors: Plugin = {
  name: "shared-errors",
  setup(bundler) {
    bundler.onLoad({ filter: /\/packages\/[^/]+\/src\/.*\.ts$/ }, async ({ path }) => {
      const source = await readFile(path, "utf8");
      const owner = path.split("/packages/")[1]?.split("/")[0] ?? "";
      const calls = [...source.matchAll(ERROR_CLASS)].map(([, name]) => `shareClass(${name}, "${owner}", "${name}");`);
      if (calls.length === 0) return undefined;
      const shareClass = JSON.stringify(join(import.meta.dirname, "share-class.ts"));
      return { contents: `import { shareClass } from ${shareClass};\n${source}\n${calls.join("\n")}`, loader: "ts" };
    });
  },
};

/** Makes the files of an ES module import each other as CommonJS. */
const asCommonJs: Plugin = {
  name: "as-common-js",
  setup(bundler) {
    bundler.onResolve({ filter: /^\./ }, ({ path, kind }) =>
      kind === "entry-point" ? undefined : { path: path.replace(/\.mjs$/, ".cjs"), external: true },
    );
  },
};

/** Bundles the entry points of a library into `outdir`, as ES modules (`.mjs`) and the same as CommonJS (`.cjs`). */
export async function bundleLibrary(entries: readonly Entry[], outdir: string): Promise<Metafile> {
  const options: BuildOptions = { ...OPTIONS, ...REAL_TIMERS, format: "esm" };
  const { metafile } = await build({
    ...options,
    entryPoints: Object.fromEntries(entries.map(({ name, source }) => [name, source])),
    outdir,
    outExtension: { ".js": ".mjs" },
    splitting: true,
    external: [...DEPENDENCIES.keys()],
    plugins: [nativeModule, builtins, withoutProtoLoader, sharedErrors, threads(options), mendedUsing],
    metafile: true,
  });
  await build({
    ...OPTIONS,
    format: "cjs",
    entryPoints: Object.keys(metafile.outputs).map((file) => join(ROOT, file)),
    outdir,
    outExtension: { ".js": ".cjs" },
    packages: "external",
    banner: {}, // The ES modules have it.
    // jest runs CommonJS in a context without import().
    supported: { "dynamic-import": false },
    plugins: [asCommonJs],
  });
  if (Object.values(metafile.outputs).some(({ imports }) => imports.some(({ path }) => path === NATIVE_MODULE)))
    Object.assign(metafile.inputs, await bundleNativeModule(outdir, OPTIONS));
  return metafile;
}
