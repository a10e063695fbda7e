// Puts all programs and Node into dist/programs, from where the npm package of this repository has them. npm and yarn run this as `prepare`:
// before they pack the checkout, and when they install the repository from git. pnpm runs `prepare` after each installation of the workspace, when
// there is nothing to prepare.
import { chmod, cp, glob, mkdir, mkdtemp, readFile, rename, rm, writeFile } from "node:fs/promises";
import { availableParallelism } from "node:os";
import { basename, dirname, join } from "node:path";
import { ROOT, stepsAtOnce } from "./lib.ts";

const PROGRAMS = join(ROOT, "dist/programs");

/** Finds its files through the link that a package manager makes in `node_modules/.bin`. */
const launcher = (name: string) => `#!/bin/sh
lib=$(dirname "$(readlink -f "$0")")/../lib
exec "$lib/node" "$lib/${name}.mjs" "$@"
`;

async function buildPrograms(work: string): Promise<boolean> {
  const apps = await Array.fromAsync(glob("apps/*/package.json", { cwd: ROOT }));
  const folders = apps.map((file) => basename(dirname(file)));
  const bundles = folders.map((app) => {
    const argv = [process.execPath, "scripts/bundle.ts", join("apps", app), join(work, "bundles", app)];
    return [`bundle ${app}`, argv] as const;
  });
  if (!(await stepsAtOnce(bundles, availableParallelism()))) return false;
  await mkdir(join(work, "bin"));
  for (const app of folders) {
    const isShipped = (path: string) => !/\.(map|packages\.json)$/.test(path);
    await cp(join(work, "bundles", app), join(work, "lib"), { recursive: true, filter: isShipped });
    const { bin = {} } = JSON.parse(await readFile(join(ROOT, "apps", app, "package.json"), "utf8")) as {
      bin?: Readonly<Record<string, string>>;
    };
    for (const name of Object.keys(bin)) await writeFile(join(work, "bin", name), launcher(name), { mode: 0o755 });
  }
  await cp(process.execPath, join(work, "lib/node"));
  await chmod(join(work, "lib/node"), 0o755);
  await rm(join(work, "bundles"), { recursive: true });
  return true;
}

await mkdir(dirname(PROGRAMS), { recursive: true });
const work = await mkdtemp(`${PROGRAMS}.`);
try {
  if (await buildPrograms(work)) {
    await rm(PROGRAMS, { recursive: true, force: true });
    await chmod(work, 0o755);
    await rename(work, PROGRAMS);
  } else process.exitCode = 1;
} finally {
  await rm(work, { recursive: true, force: true });
}
