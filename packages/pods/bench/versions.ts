// The start of prepared pods with this version and with another one, in turns on the same host: node bench/versions.ts CHECKOUT [runs].
// The packages of the checkout must be installed. With mount(8) before 2.41, this version starts more programs than 7635437b, whose tests
// had a `mount` of their own there. Compare both on the image: KEELSON_TEST_ROOTFS=$PWD/out/image/rootfs (after `bin/osctl build`).
import { existsSync } from "node:fs";
import { copyFile, link } from "node:fs/promises";
import { join, resolve } from "node:path";
import { run } from "@keelson/host/command";
import type * as Harness from "../test/harness/machine.ts";

const [checkout = ".", runs = "15"] = process.argv.slice(2);
const IMAGE = "localhost/box:1";
const file = (network: string) =>
  `[Container]\nImage=${IMAGE}\nExec=true\n${network}[Service]\nType=oneshot\nRemainAfterExit=no\n`;

/** What is measured: a command in the machine, and one before it that is not. */
const CASES: Readonly<Record<string, { readonly command: string; readonly before?: string }>> = {
  "rt-exec: mounts and crun": {
    command: "unshare --mount --propagation=slave -- /usr/lib/rkt/rt-exec /var/lib/rkt/pods/named/host host",
  },
  // `stop` waits for what follows the end of the app.
  "unit without changes, host network": { command: "systemctl start host; systemctl stop host" },
  "unit without changes, bridge and port": { command: "systemctl start bridge; systemctl stop bridge" },
  "rkt run-prepared, host network": {
    before: `rkt prepare --quiet --net=host ${IMAGE} -- true >/run/uuid`,
    command: "rkt run-prepared $(cat /run/uuid)",
  },
};

/** Boots a machine with the programs and scripts of a checkout, and prepares the pods of two units. */
async function boot(root: string, first?: Harness.PodMachine): Promise<Harness.PodMachine> {
  // Before version 0.2 the harness was in packages/runtime.
  const path = ["pods", "runtime"]
    .map((name) => join(root, "packages", name, "test/harness/machine.ts"))
    .find(existsSync);
  if (path === undefined) throw new Error(`${root} has no harness for pods`);
  const { PodMachine, makeBoxLayout } = (await import(path)) as typeof Harness;
  const machine = await PodMachine.boot({});
  const store = join(machine.directory, "rkt");
  const bundle = [process.execPath, join(root, "scripts/bundle.ts"), join(root, "apps/rkt"), join(store, "program")];
  await run(bundle as [string, ...string[]], { timeoutMs: 600_000 });
  await makeBoxLayout(machine.directory, join(store, "layout"));
  // Both use one file: the start of Node depends on the size of its pages in the cache, which differs between copies.
  if (first === undefined) await copyFile(process.execPath, join(store, "node"));
  else await link(join(first.directory, "rkt/node"), join(store, "node"));
  const { exitCode, stderr } = await machine.shell(`set -eu
    printf '#!/bin/sh\\nexec /var/lib/rkt/node /var/lib/rkt/program/rkt.mjs "$@"\\n' >/usr/bin/rkt; chmod 755 /usr/bin/rkt
    rkt fetch --name=${IMAGE} /var/lib/rkt/layout
    printf '${file("Network=host\n")}' >/run/host.container; printf '${file("PublishPort=8080:80\n")}' >/run/bridge.container
    for unit in host bridge; do rkt generate /run/$unit.container >/run/systemd/system/$unit.service; done
    systemctl daemon-reload; systemctl start host bridge`);
  if (exitCode !== 0) throw new Error(`${root}: ${stderr}`);
  return machine;
}

/** Runs a command, and returns its time and the processor time of the whole machine in ms. */
async function measure(machine: Harness.PodMachine, { command, before = "" }: (typeof CASES)[string]) {
  const { exitCode, stdout, stderr } = await machine.shell(`set -eu
    now() { up=$(date +%s%N); read -r _ cpu </sys/fs/cgroup/cpu.stat; }
    ${before}
    now; started=$up used=$cpu; ${command}; now; echo "$started $up $used $cpu"`);
  if (exitCode !== 0) throw new Error(`${command}: exit status ${exitCode}: ${stderr}`);
  const [started = 0, ended = 0, used = 0, cpu = 0] = stdout.trimEnd().split(" ").map(Number);
  return { wall: (ended - started) / 1e6, cpu: (cpu - used) / 1000 };
}

const quantile = (values: readonly number[], share: number) =>
  values.toSorted((a, b) => a - b)[Math.floor(values.length * share)] ?? 0;

await using ours = await boot(resolve(import.meta.dirname, "../../.."));
await using other = await boot(resolve(checkout), ours);
const row = (what: string, cells: readonly string[]) =>
  console.log(what.padEnd(40) + cells.map((cell) => cell.padStart(9)).join(""));
console.log(
  `medians of ${runs} starts in ms, this version and ${checkout} in turns. Half of the other's starts lie within "noise". On a busy host, compare the processor time.`,
);
row("", ["time", "other", "ratio", "noise", "CPU", "other", "ratio", "noise"]);
for (const [what, each] of Object.entries(CASES)) {
  const results = { ours: [] as { wall: number; cpu: number }[], other: [] as { wall: number; cpu: number }[] };
  for (let i = 0; i < Number(runs); i++) {
    results.ours.push(await measure(ours, each));
    results.other.push(await measure(other, each));
  }
  const compare = (of: "wall" | "cpu") => {
    const [mine = [], theirs = []] = [results.ours, results.other].map((all) => all.map((one) => one[of]));
    const [a, b] = [quantile(mine, 0.5), quantile(theirs, 0.5)];
    const noise = [0.25, 0.75].map((share) => quantile(theirs, share).toFixed(0)).join("-");
    return [a.toFixed(0), b.toFixed(0), (a / b).toFixed(2), noise];
  };
  row(what, [...compare("wall"), ...compare("cpu")]);
}
