// npm run bench: measurements. A bench never fails for being slow.
//
//   npm run bench [-- PART...] [-o json]    parts next to upstream's programs, as one table at the end. A program that the
//                                           host lacks is named in its line
//   npm run bench -- raft                   a package on its own; it prints its own lines
//   npm run bench -- packages/raft/bench/replicate.ts 100000 64
//                                           one program with arguments of its own
//
// Exit code 1: a program failed; 2: a wrong argument.
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism, cpus, getPriority, loadavg, tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { FIGURES_VARIABLE, readFigures, renderFigures } from "../packages/testkit/src/figures.ts";
import { ROOT, run } from "./lib.ts";

/** Programs that compare with upstream's. Each leaves its figures in the file that {@link FIGURES_VARIABLE} names. */
const COMPARED: Readonly<Record<string, readonly string[]>> = {
  pods: ["packages/pods/bench/start.ts", "packages/images/bench/pull.ts"],
  cri: ["apps/crid/bench/pods.ts"],
  image: ["e2e/bench/image.ts"],
  vm: ["e2e/bench/vm.ts"],
  services: ["e2e/bench/services.ts"],
  traffic: ["e2e/bench/traffic.ts"],
  overload: ["e2e/bench/overload.ts"],
  rollout: ["e2e/bench/rollout.ts"],
  docker: ["e2e/bench/docker.ts"],
  volumes: ["e2e/bench/volumes.ts"],
  scheduling: ["e2e/bench/scheduling.ts", "packages/services/bench/scale.ts"],
  agents: ["packages/services/bench/agents.ts"],
  idle: ["e2e/bench/idle.ts"],
  memory: ["e2e/bench/memory.ts"],
  tls: ["e2e/bench/tls.ts"],
  start: ["packages/etcd/bench/start.ts"],
  etcd: ["kv", "neighbours", "watch", "scale"].map((name) => `packages/etcd/bench/${name}.ts`),
};

/** Programs that measure one package and print their own lines. */
const ALONE: Readonly<Record<string, readonly string[]>> = {
  fleet: ["packages/fleet/bench/reconcile.ts"],
  grpc: ["packages/grpc/bench/unary.ts"],
  mvcc: ["packages/mvcc/bench/store.ts"],
  ostree: ["packages/ostree/bench/commit-checkout.ts", "packages/ostree/bench/delta.ts"],
  proto: ["packages/proto/bench/codec.ts"],
  raft: ["packages/raft/bench/replicate.ts"],
  storage: ["packages/storage/bench/storage.ts"],
};
const PARTS = { ...COMPARED, ...ALONE };

const USAGE = `usage: npm run bench [-- PART... [-o json] | FILE [ARGUMENT...]]
parts: ${Object.keys(COMPARED).join(", ")} (default: these)
       ${Object.keys(ALONE).join(", ")}
`;

/** Benches that report memory collect garbage first. */
const NODE = [process.execPath, "--expose-gc"];

interface Arguments {
  readonly parts: readonly string[];
  readonly format: "table" | "json";
}

function parse(argv: readonly string[]): Arguments | undefined {
  try {
    const { values, positionals } = parseArgs({
      args: [...argv],
      allowPositionals: true,
      options: { output: { type: "string", short: "o", default: "table" } },
    });
    const { output } = values;
    if ((output !== "table" && output !== "json") || !positionals.every((part) => Object.hasOwn(PARTS, part)))
      return undefined;
    return { parts: positionals.length > 0 ? positionals : Object.keys(COMPARED), format: output };
  } catch {
    return undefined; // An unknown option.
  }
}

async function main({ parts, format }: Arguments): Promise<boolean> {
  const directory = mkdtempSync(join(tmpdir(), "keelson-bench-"));
  try {
    const file = join(directory, "figures");
    writeFileSync(file, "");
    const host = {
      cpus: availableParallelism(),
      model: cpus()[0]?.model ?? "unknown",
      loadBefore: loadavg()[0] ?? 0,
      nice: getPriority(),
    };
    let ok = true;
    for (const [part, program] of parts.flatMap((name) => (PARTS[name] ?? []).map((file) => [name, file] as const))) {
      process.stderr.write(`bench: ${part}: ${program}\n`);
      // Standard output is for the table, where there is one.
      const output = Object.hasOwn(COMPARED, part) ? { stdout: 2 } : {};
      const { exitCode } = await run([...NODE, program], { env: { [FIGURES_VARIABLE]: file }, ...output });
      if (exitCode !== 0) process.stderr.write(`bench: ${program} ended with ${exitCode}\n`);
      ok &&= exitCode === 0;
    }
    const figures = readFigures(file);
    const load = host.loadBefore.toFixed(1);
    if (figures.length === 0 && format === "table") return ok;
    process.stdout.write(
      format === "json"
        ? `${JSON.stringify({ host, figures }, null, 2)}\n`
        : `\n${host.cpus} CPUs, ${host.model}, load ${load} at the start, nice ${host.nice}; RATIO is ours / upstream's\n\n${renderFigures(figures)}`,
    );
    return ok;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

process.chdir(ROOT);
const args = process.argv.slice(2);
const [file = ""] = args;
const wanted = parse(args);
if (/^((packages|apps)\/[^/]+|e2e)\/bench\/[^/]+\.ts$/.test(file) && existsSync(file)) {
  process.exitCode = (await run([...NODE, ...args])).exitCode;
} else if (wanted === undefined) {
  process.stderr.write(USAGE);
  process.exitCode = 2;
} else {
  process.exitCode = (await main(wanted)) ? 0 : 1;
}
