// Plugins of esbuild for the bundles of programs (bundle.ts) and libraries (pack.ts).
import { readFile } from "node:fs/promises";
import { isBuiltin } from "node:module";
import { basename, dirname, join } from "node:path";
import { type BuildOptions, build, type Plugin } from "esbuild";
import { mendUsing } from "./mend-using.ts";

/** Modules of Node that a start rarely needs, and that take a tenth of it. Those that are functions themselves cannot be here, except assert. */
const LATE_BUILTINS =
  /^(?:node:)?(?:assert|child_process|dns|http|http2|https|inspector|readline|tls|util|worker_threads|zlib)$/;

/**
 * Loads Node's modules by `process.getBuiltinModule` instead of by import. An import reads all exports of a module, and reading the
 * `WebSocket` of node:http loads undici, which takes half of the start of a daemon. Some are loaded when one of their exports is used.
 */
export const builtins: Plugin = {
  name: "builtins",
  setup(bundler) {
    bundler.onResolve({ filter: /^node:|^[a-z0-9_/]+$/ }, ({ path, kind, namespace }) => {
      if (!isBuiltin(path)) return undefined;
      if (kind === "dynamic-import") return { path, namespace: "imported-builtin" };
      const isShared = kind === "import-statement" && namespace !== "shared-builtin";
      return { path, namespace: isShared ? "shared-builtin" : "builtin" };
    });
    // esbuild gives each file that imports CommonJS its own getters for all exports. Through this module, all files share one set.
    bundler.onLoad({ filter: /.*/, namespace: "shared-builtin" }, ({ path }) => ({
      contents: `export * from "${path}"; export { default } from "${path}";`,
    }));
    // In a split bundle this becomes a file, and one made of CommonJS would have only a default export.
    bundler.onLoad({ filter: /.*/, namespace: "imported-builtin" }, ({ path }) => {
      const names = Object.keys(process.getBuiltinModule(path) as object).join(", ");
      const loaded = `process.getBuiltinModule(${JSON.stringify(path)})`;
      return { contents: `export default ${loaded}; export const { ${names} } = ${loaded};` };
    });
    bundler.onLoad({ filter: /.*/, namespace: "builtin" }, ({ path }) => {
      const loaded = `process.getBuiltinModule(${JSON.stringify(path)})`;
      if (!LATE_BUILTINS.test(path)) return { contents: `module.exports = ${loaded};` };
      const builtin = process.getBuiltinModule(path) as object;
      const target = typeof builtin === "function" ? `(...args) => ${loaded}(...args)` : "{}";
      return { contents: `module.exports = ${withGetters(target, Object.keys(builtin), loaded)};` };
    });
  },
};

/** Returns code for an object whose properties are those of another one, which is evaluated only then. */
function withGetters(target: string, names: readonly string[], other: string): string {
  const list = JSON.stringify(names);
  const property = `{ enumerable: true, get: () => ${other}[name], set: (value) => { ${other}[name] = value; } }`;
  return `${list}.reduce((all, name) => Object.defineProperty(all, name, ${property}), ${target})`;
}

/**
 * Keeps the named exports of a package that a split bundle imports dynamically. The chunk of a CommonJS package would have only a default export,
 * so this puts an ES module in between.
 */
export const importedPackages: Plugin = {
  name: "imported-packages",
  setup(bundler) {
    if (bundler.initialOptions.splitting !== true) return;
    bundler.onResolve({ filter: /^[^./]/ }, ({ path, kind, resolveDir }) =>
      kind === "dynamic-import" && !path.startsWith("@keelson/")
        ? { path, namespace: "imported-package", pluginData: resolveDir }
        : undefined,
    );
    bundler.onLoad({ filter: /.*/, namespace: "imported-package" }, async ({ path, pluginData }) => {
      const resolveDir = pluginData as string;
      const found = await bundler.resolve(path, { kind: "import-statement", resolveDir });
      if (found.errors.length > 0) return { errors: found.errors };
      const names = Object.keys((await import(found.path)) as object).filter((name) => name !== "module.exports");
      return { contents: `export { ${names.join(", ")} } from "${path}";`, resolveDir };
    });
  },
};

/** Packages that take a tenth of a start. Servers need grpc-js only when they call others, and dbus-next needs xml2js only for introspection. */
const LATE = /^(?:@grpc\/grpc-js|xml2js)$/;

/** Loads a CommonJS package when one of its exports is used for the first time, instead of at the import. */
export const latePackages: Plugin = {
  name: "late-packages",
  setup(bundler) {
    bundler.onResolve({ filter: LATE }, async ({ path, pluginData, resolveDir, kind }) => {
      if (pluginData === "now") return undefined;
      const found = await bundler.resolve(path, { kind, resolveDir, pluginData: "now" });
      // The path of a module is in the bundle, which must be the same in every clone.
      return found.errors.length > 0 ? found : { path, namespace: "late", pluginData: found.path };
    });
    bundler.onLoad({ filter: /.*/, namespace: "late" }, async ({ pluginData }) => {
      const path = pluginData as string;
      const source = await readFile(path, "utf8");
      const names = Array.from(source.matchAll(/\bexports(?:\.|, ")(\w+)/g), ([, name = ""]) => name);
      const loaded = `require(${JSON.stringify(`./${basename(path)}`)})`;
      return {
        contents: `module.exports = ${withGetters("{}", [...new Set(names)], loaded)};`,
        resolveDir: dirname(path),
      };
    });
  },
};

/** Leaves out proto-loader and protobufjs, a quarter of the size of grpc-js, which needs them only to serve channelz. */
export const withoutProtoLoader: Plugin = {
  name: "without-proto-loader",
  setup(bundler) {
    bundler.onResolve({ filter: /^@grpc\/proto-loader$/ }, ({ path }) => ({ path, namespace: "unused" }));
    bundler.onLoad({ filter: /.*/, namespace: "unused" }, () => ({
      contents: 'exports.loadSync = () => { throw new Error("channelz is not in this bundle"); };',
    }));
  },
};

/** Matches the address of a worker thread's program in our code. */
const THREAD = /new URL\(`\.\/([a-z-]+-worker)\$\{[^}]+\}`, import\.meta\.url\)/;

/** Embeds the program of a worker thread, bundled with the same options, as a data URL, so that each bundle stays one file. */
export const threads = (options: BuildOptions): Plugin => ({
  name: "threads",
  setup(bundler) {
    bundler.onLoad({ filter: /\/packages\/[^/]+\/src\/.*\.ts$/ }, async ({ path }) => {
      const source = await readFile(path, "utf8");
      const name = THREAD.exec(source)?.[1];
      if (name === undefined) return undefined;
      const entryPoints = [join(dirname(path), `${name}.ts`)];
      const where = { entryPoints, absWorkingDir: dirname(path) };
      const { outputFiles } = await build({ ...options, ...where, write: false, plugins: [builtins] });
      const program = Buffer.from(mendUsing(outputFiles[0]?.text ?? "")).toString("base64");
      return { contents: source.replace(THREAD, `new URL("data:text/javascript;base64,${program}")`), loader: "ts" };
    });
  },
});

/** Matches a call in our code that reads a file beside it. */
const READ_FILE = /readFileSync\(new URL\("(\.[^"]+)", import\.meta\.url\), "utf8"\)/g;

/** Embeds the files that a package reads with {@link READ_FILE}, such as the web page and the scripts of the proxy, so that each bundle stays one file. */
export const textFiles: Plugin = {
  name: "text-files",
  setup(bundler) {
    bundler.onLoad({ filter: /\/packages\/[^/]+\/src\/.*\.ts$/ }, async ({ path }) => {
      const source = await readFile(path, "utf8");
      const names = [...source.matchAll(READ_FILE)].map(([, name = ""]) => name);
      if (names.length === 0) return undefined;
      const texts = await Promise.all(names.map((name) => readFile(join(dirname(path), name), "utf8")));
      return { contents: source.replace(READ_FILE, () => JSON.stringify(texts.shift())), loader: "ts" };
    });
  },
};
