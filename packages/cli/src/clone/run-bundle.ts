import type { BundleInputs } from "./bundle-inputs.ts";

// Imports of Node's modules would load all parts of them, which takes as long as the rest of this file.
const { openSync, readSync, closeSync, statSync } = process.getBuiltinModule("node:fs");
const { enableCompileCache, flushCompileCache } = process.getBuiltinModule("node:module");
const { fileURLToPath } = process.getBuiltinModule("node:url");

/** Options of Node that need the modules themselves, such as `--inspect`. */
const NEEDS_SOURCES =
  /(?:^|\s)(?:--(?:inspect|import|require|loader|experimental-loader|watch|cpu-prof|heap-prof)|-r\b)/;

/** Time until the functions that a start needs have been compiled. */
const FLUSH_MS = 2_000;

/**
 * Runs a program of a clone from one file with all its modules, which takes a quarter of the processor time of loading them one by one. The file is
 * made again when a source has changed. Returns false if the caller has to load the modules: it is in a bundle itself, a bundle cannot be made,
 * or Node runs with options for debugging.
 *
 * @param url that of the program's first module, which imports the others only after this function has returned false
 */
export async function runBundle(url: string): Promise<boolean> {
  if (!url.endsWith(".ts")) return false;
  const main = fileURLToPath(url);
  const [, root = "", app = "", file = ""] = /^(.*)\/apps\/([^/]+)\/src\/([^/]+)\.ts$/.exec(main) ?? [];
  const inClone = `${root}/out/start`;
  // `bin/run` sets it for this process, not for those that it starts.
  if (process.env["NODE_COMPILE_CACHE"] === `${inClone}/compiled`) delete process.env["NODE_COMPILE_CACHE"];
  const options = [...process.execArgv, process.env["NODE_OPTIONS"] ?? ""].join(" ");
  if (NEEDS_SOURCES.test(options) || process.env["NODE_V8_COVERAGE"] !== undefined) return false;
  const name = `${app}-${file}.mjs`;
  let directory: string | undefined = inClone;
  if (!isCurrent(`${inClone}/${name}`, root)) {
    const { makeBundle } = await import("./make-bundle.ts");
    directory = makeBundle(root, main, name, isCurrent);
    if (directory === undefined) return false;
  }
  enableCompileCache(`${directory}/compiled`);
  // By itself Node writes it only at a regular exit, but daemons may be killed.
  setTimeout(flushCompileCache, FLUSH_MS).unref();
  await import(`${directory}/${name}`);
  return true;
}

/** Reports whether a bundle exists, and its inputs have not changed since it was made. */
function isCurrent(bundle: string, root: string): boolean {
  try {
    const inputs = readInputs(bundle);
    if (inputs.root !== root) return false;
    return inputs.files.every(([path, size, modifiedMs, changedMs]) => {
      const found = statSync(`${root}/${path}`);
      return found.size === size && found.mtimeMs === modifiedMs && (changedMs === 0 || found.ctimeMs === changedMs);
    });
  } catch {
    return false; // There is no complete bundle, or an input is gone.
  }
}

/** Reads the first line of a bundle. */
function readInputs(bundle: string): BundleInputs {
  const file = openSync(bundle, "r");
  try {
    const start = Buffer.allocUnsafe(256 * 1024);
    const length = readSync(file, start);
    return JSON.parse(start.toString("utf8", "//".length, start.subarray(0, length).indexOf("\n"))) as BundleInputs;
  } finally {
    closeSync(file);
  }
}
