import { cp, mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type BuildOptions, build, type Plugin } from "esbuild";
import type { OwnRelease } from "../../packages/install/src/remote/index.ts";
import { VERSION } from "../../packages/types/src/version.ts";
import { builtins, textFiles, threads, withoutProtoLoader } from "../bundle-plugins.ts";
import { ROOT } from "../lib.ts";
import { mendedUsing } from "../mend-using.ts";
import { licensesOf, listBundled } from "./licenses.ts";
import type { StagedPackage } from "./stage.ts";

const PROGRAMS = { fleetctl: "apps/fleetctl/src/command.ts", osctl: "apps/osctl/src/client.ts" };

/** The first version of Node with access to the system's certificates. */
const OLDEST_NODE = "22.15";

/** Modules of core-js for the built-ins that tsconfig.base.json allows and that Node 22 lacks. */
const POLYFILLS = [
  "suppressed-error.constructor",
  "async-disposable-stack.constructor",
  "disposable-stack.constructor",
  "error.is-error",
  "iterator.concat",
  "map.get-or-insert",
  "map.get-or-insert-computed",
  "promise.try",
  "regexp.escape",
  "weak-map.get-or-insert",
  "weak-map.get-or-insert-computed",
];

const OPTIONS: BuildOptions = {
  absWorkingDir: ROOT,
  bundle: true,
  platform: "node",
  format: "esm",
  target: "node22",
  logLevel: "warning",
};

/** Modules of osctl that load further code when a command addresses the machine that it runs on. */
const SERVER_MODULES = /\/apps\/osctl\/src\/(?:commands\/|site\/join)/;

/** Leaves out the modules of commands that apps/osctl/src/client.ts refuses, and fails the build if it reaches a native module. */
const withoutServerCode: Plugin = {
  name: "without-server-code",
  setup(bundler) {
    bundler.onResolve({ filter: /^@keelson\/(admin-server\/enroll|ignition|update\/client)$/ }, ({ kind, importer }) =>
      kind === "dynamic-import" && SERVER_MODULES.test(importer) ? { external: true } : undefined,
    );
    // Lets esbuild drop a module that a package exports but that the client does not use.
    bundler.onResolve({ filter: /^\..*\.ts$/ }, ({ path, resolveDir }) => ({
      path: join(resolveDir, path),
      sideEffects: false,
    }));
    bundler.onResolve({ filter: /^(classic-level|node-gyp-build)$|\.node$/ }, ({ path }) => ({
      errors: [{ text: `the client package must not contain native code, but it imports ${path}` }],
    }));
  },
};

/** Returns the first file of a program. It checks the version before Node parses the rest. */
const formatLauncher = (name: string) => `#!/usr/bin/env node
if (process.versions.node.localeCompare("${OLDEST_NODE}", "en", { numeric: true }) < 0) {
  console.error("${name}: this is Node " + process.versions.node + ": install Node ${OLDEST_NODE} or newer");
  process.exit(1);
}
await import("../dist/polyfills.js");
await import("../dist/${name}.js");
`;

/**
 * Writes the folder of the client package: fleetctl, and the commands of osctl that work over the network.
 * @param release the Keelson OS that `osctl install --ssh` uses by default
 */
export async function stageClient(directory: string, release?: OwnRelease): Promise<StagedPackage> {
  const { metafile } = await build({
    ...OPTIONS,
    entryPoints: PROGRAMS,
    outdir: join(directory, "dist"),
    plugins: [withoutServerCode, builtins, withoutProtoLoader, textFiles, threads(OPTIONS), mendedUsing],
    metafile: true,
  });
  const polyfills = await build({
    ...OPTIONS,
    stdin: {
      contents: POLYFILLS.map((name) => `import "core-js/modules/es.${name}.js";`).join("\n"),
      resolveDir: join(ROOT, "tools"),
    },
    outfile: join(directory, "dist/polyfills.js"),
    metafile: true,
  });
  Object.assign(metafile.inputs, polyfills.metafile.inputs);

  const bin = Object.keys(PROGRAMS).map((name) => [name, `bin/${name}.js`] as const);
  await mkdir(join(directory, "bin"));
  for (const [name, path] of bin) await writeFile(join(directory, path), formatLauncher(name), { mode: 0o755 });
  const manifest = {
    name: "@keelson/client",
    version: VERSION,
    description: "fleetctl and osctl, to deploy to a Keelson cluster and operate it from a laptop or CI",
    license: "Apache-2.0",
    type: "module",
    engines: { node: `>=${OLDEST_NODE}` },
    bin: Object.fromEntries(bin),
  };
  await writeFile(join(directory, "package.json"), `${JSON.stringify(manifest, null, 2)}\n`);
  if (release !== undefined) await writeFile(join(directory, "release.json"), `${JSON.stringify(release, null, 2)}\n`);
  await cp(join(ROOT, "packaging/client/README.md"), join(directory, "README.md"));
  await cp(join(ROOT, "LICENSE"), join(directory, "LICENSE"));
  await writeFile(join(directory, "THIRD-PARTY-LICENSES"), await licensesOf(metafile));
  return { directory, packages: await listBundled(metafile) };
}
