import { chmod, cp, mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { runProcess, type TempDir, tempDir } from "@keelson/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";

const ROOT = join(import.meta.dirname, "../../..");
const NO_CLUSTER = 'keelson: no cluster default is running: start one with "keelson cluster up"';

/** What a first user types in a directory of their own, and the part of the answer that says what to do. */
const MISTAKES: readonly (readonly [typed: string, answer: string])[] = [
  ["keelson status", NO_CLUSTER],
  ["KEELSON_CLUSTER= keelson status", NO_CLUSTER],
  ["keelson etcdctl put a b", NO_CLUSTER],
  ["keelson fleetctl list-units", NO_CLUSTER],
  ["keelson strat", "(Did you mean start?)"],
  ["keelson frobnicate", "Run 'keelson --help' for usage."],
  ["TMPDIR=$PWD/bin/npm keelson start", "(set TMPDIR to a directory that you can write to)"],
  ["TMPDIR=$PWD/bin/npm keelson cluster up", "(set TMPDIR to a directory that you can write to)"],
  ["etcdctl gte greeting", "Did you mean this?\n\tget\n"],
  ["fleetctl --endpoint unix://$PWD/none.sock list-machines", "start it, or name the endpoint of another"],
  ["fleetctl ssh m1 uptime", "use ssh itself"],
  ["locksmithd --hlep", "Run 'locksmithd --help' for usage."],
  ["KEELSON_REPOSITORY=. osctl build", "images are built from a clone of Keelson: run bin/osctl there"],
  ["node20 dist/etcdctl.mjs get greeting", "etcdctl: this is Node 20.1.0: install Node 22 or newer"],
  ["cd clone && HOME=/nonexistent npm start", "Use another one: HOME=$(mktemp -d) npm start"],
  ["cd clone && npm start --container", "npm start -- --container"],
  ["cd clone && npm start", "A registry or proxy is set with: npm config set registry URL"],
];

/** Programs of the host as a mistake needs them: an old Node, and an npm that cannot install anything. */
const HOST = {
  node20: `exec node --import 'data:text/javascript,Object.defineProperty(process,"versions",{value:{node:"20.1.0"}})' "$@"`,
  // npm takes flags before `--` for its own settings.
  npm: `[ "$2" = --container ] && export npm_config_container=true
    if [ "$1" = start ]; then exec node scripts/bootstrap.mjs start; fi; echo "npm error" >&2; exit 1`,
};

let dir: TempDir;

beforeAll(async () => {
  dir = await tempDir("mistakes");
  await mkdir(dir.join("bin"));
  for (const [name, script] of Object.entries(HOST)) {
    await writeFile(dir.join("bin", name), `#!/bin/sh\n${script}\n`);
    await chmod(dir.join("bin", name), 0o755);
  }
  for (const file of ["package.json", "scripts/bootstrap.mjs", "scripts/start.ts"])
    await cp(join(ROOT, file), dir.join("clone", file));
  const bundle = [join(ROOT, "scripts/bundle.ts"), join(ROOT, "apps/etcdctl"), dir.join("dist")];
  expect(await runProcess(process.execPath, bundle)).toMatchObject({ code: 0 });
});
afterAll(() => dir[Symbol.asyncDispose]());

it.concurrent.each(MISTAKES)("`%s` is answered with what to do", async (typed, answer) => {
  const env = {
    PATH: [dir.join("bin"), join(ROOT, "bin"), process.env["PATH"]].join(":"),
    HOME: dir.path,
    TMPDIR: dir.path,
    // If the mistake were not noticed, locksmithd would look for a server.
    LOCKSMITHD_ENDPOINT: `unix://${dir.join("none.sock")}`,
  };
  const { code, stdout, stderr } = await runProcess("sh", ["-c", typed], { env, cwd: dir.path });
  expect([code === 0, stdout]).toEqual([false, ""]);
  expect(stderr).toContain(answer);
  // No stack trace and no source code.
  expect(stderr).not.toMatch(/^ +at |.{400}/m);
});
