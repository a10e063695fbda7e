// A deploy in a cluster with 500 services, with 30 and with 300 agents. Each agent is a whole fleetd with its own connection to a real etcd, its own
// watch and its own proxy table. Its units are only sockets, and its proxy calculates the configuration but does not run. It needs 12 GB of memory.
//   npm run bench -- agents
//   npm run bench -- packages/services/bench/agents.ts 10 100
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { getPriority, setPriority } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { Etcd } from "@keelson/etcd";
import { run } from "@keelson/host/command";
import { type Figure, renderFigures, saveFigures, type TempDir, tempDir } from "@keelson/testkit";
import type { Question, Usage } from "./agents/machines.ts";

const [FEW = 30, MANY = 300] = process.argv.slice(2).map(Number);
const SERVICES = 500;
const AGENTS_PER_PROCESS = 75;
const ROUNDS = 3;
const REST_MS = 15_000;
const WATCH_KB_MAX = 40;
const TIMEOUT_MS = 1_200_000;
const FLEETCTL = join(import.meta.dirname, "../../../bin/fleetctl");

const formatUnit = (version: number, keys = "") =>
  `[Service]\nExecStart=/bin/serve ${version}\n[X-Fleet]\nPort=auto/http\n${keys}\n`;

async function deploy(work: TempDir, files: readonly (readonly [name: string, text: string])[], ...flags: string[]) {
  for (const [name, text] of files) await writeFile(work.join(name), text);
  const options = [`--endpoint=unix://${work.join("fleet.sock")}`, "--request-timeout=300"];
  await run([FLEETCTL, ...options, "deploy", ...flags, ...files.map(([name]) => work.join(name))], {
    timeoutMs: TIMEOUT_MS,
  });
}

/** Returns a function that reads a total of some processes, as it is now. */
async function ask(processes: readonly ChildProcess[], question: Question): Promise<(field: keyof Usage) => number> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  for (const child of processes) child.send(question);
  const answers = await Promise.all(processes.map((child) => once(child, "message", { signal })));
  return (field) => answers.reduce((total, [usage]) => total + (usage as Usage)[field], 0);
}

/**
 * Real machines do not wait for each other's processors. So the server has a process of its own, and so have the three agents that run `web`.
 * The other agents share further processes, with a lower priority.
 */
async function startCluster(parts: AsyncDisposableStack, size: number) {
  const work = parts.use(await tempDir("agents"));
  const etcd = parts.use(await Etcd.start({ dataDir: work.join("etcd") }));
  const start = async (first: number, count: number) => {
    const args = [etcd.clientUrls[0] ?? "", work.path, String(first), String(count)];
    const child = fork(join(import.meta.dirname, "agents/machines.ts"), args);
    if (first > 1 && child.pid !== undefined) setPriority(child.pid, Math.min(19, getPriority() + 10));
    const exited = once(child, "exit");
    parts.defer(async () => {
      if (child.connected) child.disconnect();
      await exited;
    });
    await once(child, "message");
    return child;
  };
  const [server, agents] = [await start(0, 1), [await start(1, 3)]];
  for (let done = 3; done < size; done += AGENTS_PER_PROCESS)
    agents.push(await start(1 + done, Math.min(AGENTS_PER_PROCESS, size - done)));
  const awaitTables = async (question: Question) => {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    while ((await ask([server, ...agents], question))("settled") <= size) {
      if (signal.aborted)
        throw new Error(`the tables of ${size} agents have not settled: try fewer agents on this host`);
      await delay(250);
    }
  };
  await awaitTables({ replicas: 0, version: 0 });
  return { work, server, agents, awaitTables };
}

async function measure(size: number): Promise<(readonly [what: string, unit: string, value: number])[]> {
  await using parts = new AsyncDisposableStack();
  const { work, server, agents, awaitTables } = await startCluster(parts, size);
  const question = { replicas: SERVICES + 2, version: 0 };
  const deployWeb = async () => {
    const startMs = performance.now();
    question.version++;
    await deploy(work, [["web.service", formatUnit(question.version, "Replicas=3\nMachineMetadata=group=1")]]);
    await awaitTables(question);
    const seconds = (performance.now() - startMs) / 1_000;
    process.stderr.write(`bench: ${size} agents have version ${question.version} after ${seconds.toFixed(1)} s\n`);
    return seconds;
  };
  const others = Array.from({ length: SERVICES - 1 }, (_, i) => [`s${i}.service`, formatUnit(i)] as const);
  // The proxies start with the first service, and each one that starts makes all others recalculate their whole tables.
  await deploy(work, others.slice(0, 1), "--no-block");
  await awaitTables({ replicas: 1, version: 0 });
  await deploy(work, others.slice(1), "--no-block");
  await deployWeb();
  const first = await ask(agents, question);
  await delay(REST_MS);
  const before = await ask(agents, question);
  const times = await Array.fromAsync({ length: ROUNDS }, deployWeb);
  const after = await ask(agents, question);
  // The agents save their last known state within this time.
  await delay(REST_MS);
  const [calm, calmServer] = [await ask(agents, question), await ask([server], question)];
  await delay(REST_MS);
  const [end, endServer] = [await ask(agents, { ...question, countsChecks: true }), await ask([server], question)];
  const perDeploy = (field: keyof Usage) => (after(field) - before(field)) / ROUNDS / size;
  const perSecond = (field: keyof Usage) => (1_000 * (end(field) - calm(field))) / REST_MS / size;
  return [
    ["deploy of 3 replicas, until all tables have it", "s", times.toSorted((a, b) => a - b)[ROUNDS >> 1] ?? 0],
    ["an agent until all services run: CPU", "ms", first("cpuMs") / size],
    ["an agent in a deploy: CPU", "ms", perDeploy("cpuMs")],
    ["an agent in a deploy: watch traffic", "kB", perDeploy("watchBytes") / 1_000],
    ["an agent at rest: CPU", "%", perSecond("cpuMs") / 10],
    ["an agent at rest: watch traffic", "B/s", perSecond("watchBytes")],
    ["the server at rest: CPU", "%", (100 * (endServer("cpuMs") - calmServer("cpuMs"))) / REST_MS],
    ["a machine: checks of its replicas", "1/s", perSecond("agentChecks") + end("replicaChecksPerSecond") / size],
    ["a machine: checks of other machines", "1/s", end("machineChecksPerSecond") / size],
  ];
}

const [few, many] = [await measure(FEW), await measure(MANY)];
const figures = many.map(([what, unit, value], i): Figure => {
  const upstream = { name: `${MANY} agents next to ${FEW}`, value: few[i]?.[2] ?? 0 };
  const limits: Partial<Record<string, number>> = { s: 2 * upstream.value, kB: WATCH_KB_MAX };
  return { part: "agents", what, unit, value, upstream, atMost: limits[unit] };
});
if (!saveFigures(figures)) process.stdout.write(renderFigures(figures));
