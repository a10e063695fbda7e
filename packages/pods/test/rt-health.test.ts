import { chmod, mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { run } from "@keelson/host/command";
import { afterEach, beforeEach, expect, it } from "vitest";
import type { HealthPlan } from "../src/core/health.ts";
import { initialHealth, nextHealth } from "../src/core/health-state.ts";
import { podLayout } from "../src/core/pod-files.ts";
import { planOf } from "../src/core/testing.ts";
import { containerId } from "../src/core/unit-names.ts";

const SCRIPTS = new URL("../scripts", import.meta.url).pathname;

let root: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "health-"));
});
afterEach(async () => await rm(root, { recursive: true }));

/**
 * The programs that rt-health starts. Each check takes its result from the directory `results`. `sleep` moves the clock, and ends the script
 * when there are no more results. They start no further processes, which would take most of the test's time.
 */
const PROGRAMS: Readonly<Record<string, string>> = {
  timeout: 'shift 3; exec "$@"',
  crun: `case " $* " in *" kill "*) echo kill >>"$T/log"; exit ;; esac
[ ! /proc/$$/fd/0 -ef /dev/null ] || echo "the machine's /dev/null" >>"$T/log"
for last; do :; done
read -r count <"$T/count"
echo "$((count + 1))" >"$T/count"
echo "$last" >>"$T/log"
[ -e "$T/results/$count+" ] || exit "\${FAILURE:-1}"`,
  sleep: `echo "sleep $1" >>"$T/log"
read -r now _ <"$T/uptime"
case $1 in *.*) tenths=\${1#*.} ;; *) tenths=0 ;; esac
now=$((\${now%.*}\${now#*.} + \${1%.*} * 100 + tenths * 10))
printf '%d.%02d 0\n' "$((now / 100))" "$((now % 100))" >"$T/uptime"
read -r count <"$T/count"
[ -e "$T/results/$count+" ] || [ -e "$T/results/$count-" ] || kill "$PPID"`,
  "systemd-notify": 'echo "$*" >"$T/notified"; case $1 in --ready) echo ready >>"$T/log" ;; esac',
  systemctl: 'echo "$1" >>"$T/log"',
  setsid: 'echo stop >>"$T/log"',
};

/** Runs rt-health with results such as `+-+`. Returns its steps and what `rkt status` reads. */
async function runScript(
  argv: readonly string[],
  results: string,
  env = {},
): Promise<{ steps: string[]; state: string }> {
  const plan = planOf(["web", ...argv]);
  const id = containerId(plan.uuid, "web");
  for (const directory of ["bin", "results", "run/mnt", "pod/apps/web", `run/crun/${id}`])
    await mkdir(join(root, directory), { recursive: true });
  for (const [name, text] of Object.entries(PROGRAMS)) {
    await writeFile(join(root, "bin", name), `#!/bin/sh\n${text}\n`);
    await chmod(join(root, "bin", name), 0o755);
  }
  for (const { path, content } of podLayout(plan, { podDirectory: join(root, "pod") }).files)
    if (path === "start" || path.startsWith("apps/web/")) await writeFile(join(root, "pod", path), content);
  await writeFile(join(root, "run/crun", id, "status"), "");
  for (const [i, result] of results.split("").entries()) await writeFile(join(root, "results", `${i}${result}`), "");
  await writeFile(join(root, "count"), "0\n");
  await writeFile(join(root, "uptime"), "1000.00 0\n");
  await writeFile(join(root, "log"), "");
  await run([join(SCRIPTS, "rt-health"), "run", join(root, "pod"), "web", String(process.pid)], {
    check: false,
    timeoutMs: 120_000,
    env: {
      PATH: `${root}/bin:${process.env["PATH"]}`,
      T: root,
      RKT_RUN: join(root, "run"),
      RKT_UPTIME: join(root, "uptime"),
      NOTIFY_SOCKET: "x",
      INVOCATION_ID: "own",
      ...env,
    },
  });
  const steps = (await readFile(join(root, "log"), "utf8")).trimEnd().split("\n");
  return { steps, state: await readFile(join(root, "run/health", id), "utf8") };
}

/** Returns the steps that the state machine takes with the same results. */
function expected(argv: readonly string[], results: string): { steps: string[]; state: string } {
  const plan = planOf(["web", ...argv]).apps[0]?.health as HealthPlan;
  const steps: string[] = [];
  let [state, ageMs] = [initialHealth(plan), 0];
  for (const result of results) {
    steps.push(state.isStartup ? "startup" : "regular");
    const next = nextHealth(plan, state, { ageMs, isPassed: result === "+" });
    state = next.state;
    ageMs += next.delayMs;
    if (next.action !== undefined) steps.push(next.action);
    if (next.action !== undefined && next.action !== "ready") break;
    steps.push(`sleep ${next.delayMs / 1000}`);
  }
  return { steps, state: `status=${state.status}\nfailures=${state.failures}\n` };
}

const COMMAND = '--health-cmd=["CMD","regular"]';
const STARTUP = '--health-startup-cmd=["CMD","startup"]';

it.each([
  [[], "+--+---+"],
  [["--health-retries=2", "--health-notify"], "---++-+"],
  [["--health-start-period=12s", "--health-retries=1"], "---+-+"],
  [
    ["--health-start-period=12s", "--health-retries=2", "--health-on-failure=kill", "--health-interval=1.5s"],
    "+--------------",
  ],
  [["--health-on-failure=stop"], "+---+"],
  [[STARTUP, "--health-startup-interval=0.5s", "--health-startup-success=2", "--health-notify"], "-+-++--+"],
])("rt-health with %j takes the steps of the state machine for %s", async (flags, results) => {
  const argv = [COMMAND, ...flags];
  expect(await runScript(argv, results)).toEqual(expected(argv, results));
});

it.each([
  ["100000 other own", "healthy"],
  ["99999 own", "unhealthy"],
  ["100000 other", "unhealthy"],
])(
  "rt-health ignores a failure only during a pause of its own service: the thaw %j leaves it %s",
  async (thaw, status) => {
    await mkdir(join(root, "run"));
    await writeFile(join(root, "run/thawed"), `${thaw}\n`);
    const { state } = await runScript([COMMAND, "--health-retries=1", "--health-on-failure=kill"], "-+");
    expect(state).toContain(`status=${status}\n`);
  },
);

it.each([
  ["1", "unhealthy, 1 failed health checks"],
  ["124", "unhealthy, 1 failed health checks, the last one timed out"],
])(
  "rt-health ends the start period of a Compose service with its first success, and reports status %s",
  async (code, text) => {
    await runScript([COMMAND, "--health-start-period=1h", "--health-retries=1"], "+-", {
      RKT_COMPOSE: "1",
      FAILURE: code,
    });
    expect(await readFile(join(root, "notified"), "utf8")).toBe(`--status=${text}\n`);
  },
);
