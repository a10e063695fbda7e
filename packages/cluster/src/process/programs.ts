import { createHash } from "node:crypto";
import { chmod, mkdir, mkdtemp, readdir, rename, rm, stat, utimes, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { run } from "@keelson/host/command";
import { ifMissing, ignoreMissing, pathExists } from "@keelson/host/optional";

/** Command lines of a machine's programs. */
export interface Programs {
  readonly etcd: readonly string[];
  readonly fleetd: readonly string[];
  /** Directory for Node's compile cache (`NODE_COMPILE_CACHE`). Default none. */
  readonly compileCache?: string;
}

const APPS = ["etcd", "fleetd"] as const;
const BUNDLER = ["bundle", "bundle-plugins", "chunk-archive", "chunk-loader", "mend-using"].map(
  (name) => `scripts/${name}.ts`,
);
/** Makes a program write its compile cache while it runs. Node does this only at exit, but machines are killed. */
const FLUSH = 'setTimeout(() => require("node:module").flushCompileCache(), 2000).unref();\n';
const FLUSH_FILE = "flush-compile-cache.cjs";
/** Time for which bundles of older sources are kept, because clusters may still be running them. */
const KEPT_MS = 24 * 3600 * 1000;

/**
 * Returns the apps of this repository as bundles, which start in a third of the CPU time of their sources. Changed sources are bundled into a new
 * directory, so that running clusters keep theirs. If bundling fails, returns commands that run the sources.
 */
export async function programsOfRepository(
  repository = fileURLToPath(new URL("../../../..", import.meta.url)),
): Promise<Programs> {
  const all = join(repository, "out/programs");
  const directory = join(all, await sourceHash(repository));
  if (!(await pathExists(directory))) {
    try {
      await bundle(repository, directory);
    } catch {
      const compileCache = join(repository, "out/compile-cache");
      return { etcd: fromSource(repository, "etcd"), fleetd: fromSource(repository, "fleetd"), compileCache };
    }
    await removeOld(all, directory);
  }
  await markUsed(directory);
  // A cluster may run for days, and restarts its programs.
  setInterval(() => void markUsed(directory), KEPT_MS / 4).unref();
  const compileCache = join(directory, "compile-cache");
  return { etcd: fromBundle(directory, "etcd"), fleetd: fromBundle(directory, "fleetd"), compileCache };
}

const fromSource = (repository: string, app: string) => [process.execPath, join(repository, `apps/${app}/src/main.ts`)];
const fromBundle = (directory: string, app: string) => [
  process.execPath,
  `--require=${join(directory, FLUSH_FILE)}`,
  join(directory, app, `${app}.mjs`),
];

async function bundle(repository: string, directory: string): Promise<void> {
  await mkdir(dirname(directory), { recursive: true });
  const temporary = await mkdtemp(`${directory}.`);
  try {
    const script = join(repository, "scripts/bundle.ts");
    const results = await Promise.allSettled(
      APPS.map((app) => run([process.execPath, script, join(repository, "apps", app), join(temporary, app)])),
    );
    for (const result of results) if (result.status === "rejected") throw result.reason;
    await writeFile(join(temporary, FLUSH_FILE), FLUSH);
    // The next user may not be root, who made this one for --container.
    await chmod(temporary, 0o755);
    await rename(temporary, directory).catch(async (error: unknown) => {
      if (!(await pathExists(directory))) throw error; // Otherwise another process has created the bundle.
    });
  } finally {
    await rm(temporary, { recursive: true, force: true });
  }
}

/**
 * Returns a hash that changes with every file that can be part of a bundle. Uses sizes and times. One of them is that of the last change (ctime), which
 * no program can set.
 */
async function sourceHash(repository: string): Promise<string> {
  const packages = (await readdir(join(repository, "packages"))).map((name) => `packages/${name}`);
  const trees = [...packages, ...APPS.map((app) => `apps/${app}`)].toSorted();
  const hash = createHash("sha256");
  const lines = await Promise.all([
    ...trees.map(async (tree) => [
      await fileLine(repository, `${tree}/package.json`),
      ...(await treeLines(repository, `${tree}/src`)),
    ]),
    ...["pnpm-lock.yaml", ...BUNDLER].map(async (file) => [await fileLine(repository, file)]),
  ]);
  for (const line of lines.flat()) hash.update(line);
  return hash.update(process.version).digest("hex").slice(0, 16);
}

async function treeLines(repository: string, tree: string): Promise<string[]> {
  const entries = await readdir(join(repository, tree), { recursive: true }).catch(ifMissing([]));
  const files = entries
    .filter((name) => /\.(?:[cm]?[jt]s|html|css)$/.test(name) && !name.endsWith(".test.ts"))
    .toSorted();
  return await Promise.all(files.map((name) => fileLine(repository, `${tree}/${name}`)));
}

async function fileLine(repository: string, path: string): Promise<string> {
  const found = await stat(join(repository, path)).catch(ignoreMissing);
  return found === undefined ? "" : `${path} ${found.size} ${found.mtimeMs} ${found.ctimeMs}\n`;
}

async function removeOld(all: string, current: string): Promise<void> {
  for (const name of await readdir(all)) {
    const directory = join(all, name);
    const found = await stat(directory).catch(ignoreMissing);
    if (found === undefined || directory === current || Date.now() - found.mtimeMs < KEPT_MS) continue;
    // Another user, such as root, may have made it.
    await rm(directory, { recursive: true, force: true }).catch(() => {});
  }
}

/** Makes other processes keep a bundle for {@link KEPT_MS}. Not possible in a read-only repository. */
async function markUsed(directory: string): Promise<void> {
  const now = new Date();
  await utimes(directory, now, now).catch(() => {});
}
