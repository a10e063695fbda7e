import { readFileSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { runProcess, startProcess, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { documentedCommands } from "../harness/documented-commands.ts";
import { ROOT } from "../harness/tools.ts";

/** Commands of README.md and docs/ that are not run here, and why. documented-commands.slow.test.ts checks their usage. */
const LEFT_OUT: readonly (readonly [command: RegExp, reason: string])[] = [
  [/^npm start$/, "runs during the whole test"],
  [/^npm start -- --|cluster up --(container|vm)/, "boots the image: container.slow.test.ts and vms.long.test.ts"],
  [/cluster up/, "starts the same cluster as npm start"],
  [/^(sudo )?(\S+=\S+ )*npm (test|run (check|test:|verify))/, "runs this test"],
  [/^npm run coverage/, "npm run verify runs it"],
  [/^npm run setup/, "installs packages on the host"],
  [/^(\S+=\S+ )*npm run (-s )?(bench|sim)/, "runs for minutes, or until a seed fails"],
  [/^npm (run pack|install)/, "packages.long.test.ts packs and installs the libraries"],
  [/^npm run docs/, "api-pages.long.test.ts makes the pages"],
  [/web\/broken/, "is meant to fail: web-demo.slow.test.ts"],
  [/^npx/, "repository-package.long.test.ts installs the repository into a project"],
  [/^npm run release/, "distribution.long.test.ts makes and installs releases"],
  [/^npm run dist/, "install.long.test.ts makes and installs the packages"],
  [/keelson (-- )?release|osctl|^locksmithctl|^update/, "needs machines that update themselves: vms.long.test.ts"],
  [
    /^(\S+=\S+ )*fleetctl/,
    "needs machines from the image: the tests of apps/fleetctl and the e2e scenarios run these commands",
  ],
  [/^(\S+=\S+ )*etcd/, "needs three servers: manual-setup.long.test.ts runs these pages"],
  [/^ignition .*(first|m1)\.bu/, "needs the files of a page: machines-page.slow.test.ts runs these commands"],
  [/^rkt/, "needs systemd and root: operating-containers.slow.test.ts of apps/rkt runs that page"],
  [/ (-w|--watch|-f)$/, "runs until it is interrupted"],
  [/^fleetd .*--console/, "runs until it is stopped: the tests of apps/fleetd open its page"],
  [/^git |^npm version/, "changes the repository"],
];

const { packageManager } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")) as { packageManager: string };
const registry = await runProcess("npm", ["view", packageManager, "version"], { timeoutMs: 60_000 });
if (registry.code !== 0) process.stdout.write("skipped: the commands of a fresh clone: no npm registry is reachable\n");

/** Returns the environment of a user's shell, with the programs of the clone on the path as the pages say. */
function environmentIn(clone: string): Record<string, string | undefined> {
  const outside = (process.env["PATH"] ?? "").split(":").filter((folder) => !folder.startsWith(ROOT));
  const own = Object.entries(process.env).filter(
    ([name]) => !/^(npm_|NODE_(?!EXTRA_CA_CERTS)|VITEST|INIT_CWD)/.test(name),
  );
  return {
    ...Object.fromEntries(own),
    PATH: [join(clone, "bin"), ...outside].join(":"),
    KEELSON_CLUSTER: `clone-${process.pid}`,
  };
}

it.skipIf(registry.code !== 0)("the commands of README.md and docs/ work in a fresh clone", async () => {
  await using dir = await tempDir("clone");
  const clone = dir.join("keelson");
  expect(await runProcess("git", ["clone", "--quiet", ROOT, clone])).toMatchObject({ code: 0 });
  // What is not committed yet is tested, too.
  const { stdout: changes } = await runProcess("git", ["diff", "--binary", "HEAD"], { cwd: ROOT });
  const applied = await runProcess("git", ["apply", "--allow-empty"], { cwd: clone, input: changes });
  expect(applied).toMatchObject({ code: 0 });

  // docs/contributing.md changes this line and reads it in the log of m1.
  const source = join(clone, "apps/etcd/src/main.ts");
  const program = await readFile(source, "utf8");
  await writeFile(source, program.replace("ready to serve client requests", "changed for a test"));

  // docs/start/local.md starts a unit of the reader's own.
  await writeFile(join(clone, "web.service"), "[Service]\nExecStart=/bin/sleep infinity\n");

  const env = environmentIn(clone);
  await using cluster = startProcess("npm", ["start"], { cwd: clone, env, name: "npm start" });
  await cluster.waitForLine(/hello\.service runs/, 400_000);

  const pages = documentedCommands(clone).filter(({ at }) => /^(README|docs\/)/.test(at));
  const commands = pages
    .filter(({ text }, i) => pages.findIndex((other) => other.text === text) === i)
    .filter(({ text }) => !LEFT_OUT.some(([command]) => command.test(text)));
  expect(commands.length).toBeGreaterThan(10);
  let logs = "";
  for (const { at, text } of commands) {
    const { code, stdout, stderr } = await runProcess("sh", ["-c", text], { cwd: clone, env, timeoutMs: 360_000 });
    expect(code, `${at}: ${text}\n${stdout}${stderr}`).toBe(0);
    if (text === "keelson logs m1 etcd") logs = stdout;
  }
  expect(logs).toContain("changed for a test");
  // The last command of the pages is `keelson cluster down`.
  expect(await cluster.waitForExit()).toMatchObject({ code: 0 });
});
