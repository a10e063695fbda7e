// The memory of three idle machines next to three agents of Nomad, each of which is a server and a client. Nomad needs root.
// Neither side counts what supervises its services: our stand-in for systemd, and Nomad's two helper processes for each task.
//   npm run bench -- memory
import { readFile } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import { run } from "@keelson/host/command";
import { condaProgram, eventually, type Figure, notMeasured } from "@keelson/testkit";
import { finish, MB } from "./finish.ts";
import { startFleet } from "./fleet.ts";
import { startNomad } from "./nomad.ts";

const part = "memory";
const IDLE_MS = 60_000;
const SERVICES = ["a", "b", "c"];

/** Returns the proportional set size of the descendants of this process whose command line matches, in MB. */
async function sumMemory(command: RegExp): Promise<number> {
  const { stdout } = await run(["ps", "-eHww", "-o", "pid=,ppid=,args="]);
  const family = new Set([String(process.pid)]);
  let kibibytes = 0;
  for (const [, pid = "", parent = "", args = ""] of stdout.matchAll(/^ *(\d+) +(\d+) +(.*)$/gm)) {
    if (!family.has(parent)) continue;
    family.add(pid);
    if (command.test(args))
      kibibytes += Number(/^Pss: +(\d+)/m.exec(await readFile(`/proc/${pid}/smaps_rollup`, "utf8"))?.[1]);
  }
  if (kibibytes === 0) throw new Error(`no process matches ${command}`);
  return (1_024 * kibibytes) / MB;
}

async function measure(state: string, goal: number): Promise<Figure> {
  await delay(IDLE_MS);
  const [etcd, fleetd] = [await sumMemory(/^etcd /), await sumMemory(/\/fleetd\.mjs(?! unit-manager)/)];
  const upstream = { name: "Nomad", value: await sumMemory(/^\S*nomad agent/) };
  const what = `etcd and fleetd of 3 machines, ${state}`;
  const note = `etcd has ${Math.round(etcd)} MB`;
  return { part, what, unit: "MB", value: etcd + fleetd, upstream, atMost: goal * upstream.value, note };
}

const nomad = await condaProgram("nomad");
if (nomad.ok && process.getuid?.() === 0) {
  await using parts = new AsyncDisposableStack();
  const sides = [await startFleet(parts), await startNomad(parts, `${nomad.bin}/nomad`)];
  const empty = await measure("no services", 1.15);
  for (const side of sides) {
    await side.deploy(SERVICES);
    await eventually(async () => (await side.running()).length === SERVICES.length, { timeoutMs: 120_000 });
  }
  finish([empty, await measure(`${SERVICES.length} services`, 1.5)]);
} else finish([notMeasured(part, "memory next to Nomad", "MB", nomad.ok ? "Nomad needs root" : nomad.reason)]);
